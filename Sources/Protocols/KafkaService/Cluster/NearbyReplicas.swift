// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime

/// The servers in the rack of a consumer, which reads from them instead of from other racks (KIP-392).
struct NearbyReplicas: Sendable, Equatable {
    /// Whether this server is in the consumer's rack.
    let includesThisServer: Bool
    private let brokers: [Int32]

    /// - Parameter endpoints: The servers that clients can connect to.
    init(inRack rack: String, among endpoints: [Endpoint], seenBy own: Int32) {
        brokers = endpoints.filter { $0.rack == rack }.map(\.id)
        includesThisServer = brokers.contains(own)
    }

    /// The server from which the consumer should read a partition that is led here; `nil` for this one.
    func replica(of partition: Partition) -> Int32? {
        guard !includesThisServer, !brokers.isEmpty else { return nil }
        let able = partition.followersInSync.map { Int32(clamping: $0) }.filter(brokers.contains)
        // Partitions are divided among the servers of a rack.
        return able.isEmpty ? nil : able.sorted()[partition.number % able.count]
    }
}
