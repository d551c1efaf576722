// SPDX-License-Identifier: Apache-2.0

/// The settings of the transaction coordinator, with times in milliseconds.
public struct TransactionSettings: Sendable, Equatable {
    /// The longest timeout that a producer may ask for: how long it may hold up readers.
    public var timeoutMax: Int64 = 900_000
    /// How long a transactional id without transactions is kept.
    public var idleRetention: Int64 = 7 * 86_400_000
    /// The most transactional ids of one coordinator.
    public var idsMax = 100_000
    /// The idle time after which an id is evicted for a new one, once there are ``idsMax``.
    package var idleMin: Int64 = 900_000

    /// An estimate of the memory of an id, in bytes.
    package static let idSize = 1024
    /// The most partitions and groups of one transaction: the largest topic, and room for others.
    package static let participantsMax = 11_000

    /// The default settings.
    public init() {}
}
