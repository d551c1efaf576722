// SPDX-License-Identifier: Apache-2.0

/// An estimate of the memory that cannot wait in a budget: it lasts as long as its owner.
package struct StandingMemory: Sendable, Equatable {
    /// The size of a connection with the read buffers of a busy one, in bytes.
    package static let connectionSize = 64 << 10
    /// The size of a streaming gRPC call, in bytes.
    package static let streamSize = 72 << 10
    /// The size of a consumer's stream for each partition that it reads, in bytes.
    package static let positionSize = 4 << 10
    /// The size of a closed segment, in bytes.
    package static let segmentSize = 1200

    /// The bytes of topics, partitions and replicas.
    package var partitionBytes = 0
    package var segmentBytes = 0
    package var schemaBytes = 0
    /// The bytes of connections, streams and their positions.
    package var clientBytes = 0

    /// The bytes beyond a sixteenth of `memory.limit`, which the budgets have to give up.
    func excess(in limit: Int) -> Int {
        max(0, partitionBytes + segmentBytes + schemaBytes + clientBytes - limit / 16)
    }

    /// Whether nothing is left for further clients once the budgets have given up these bytes.
    ///
    /// Clients always get an eighth of the limit, so that partitions alone cannot lock them out.
    func isExhausted(in limit: Int, yielding spareBytes: Int) -> Bool {
        clientBytes >= limit / 8 && excess(in: limit) >= spareBytes
    }
}
