// SPDX-License-Identifier: Apache-2.0

/// The parts of a server's memory, in bytes.
///
/// The defaults are those of an embedded broker; a server derives them from `memory.limit`.
package struct MemorySettings: Sendable, Equatable {
    /// The limit of the process; 0 if there is none.
    package var limit = 0
    package var responseBytes = 1 << 30
    package var forwardingBytes = 256 << 20
    package var grpcRequestBytes = 256 << 20
    package var fetchSessionBytes = 1 << 30
    package var replicationBytes = 512 << 20
    package var producerBytes = 1 << 30
    package var groupBytes = 1 << 30
    package var shareBytes = 1 << 30
    package var transactionBytes = 1 << 30
    /// The size up to which new topics, partitions and replicas are admitted; `nil` for no limit.
    package var partitionBytes: Int?
    /// The most streaming gRPC calls on all connections.
    package var streamsMax = 100_000
    /// How long an idle producer is remembered although its table is full.
    package var producerIdleMin = Duration.seconds(900)
    /// How long a client may hold memory without progress while others wait for it.
    package var stallMax = Duration.seconds(30)

    package init() {}

    /// The value of ``producerIdleMin`` in milliseconds.
    package var producerIdleMilliseconds: Int64 { Int64(producerIdleMin / .milliseconds(1)) }
}
