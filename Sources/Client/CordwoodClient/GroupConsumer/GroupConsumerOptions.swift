// SPDX-License-Identifier: Apache-2.0

public import Records

/// The options of a ``GroupConsumer``.
public struct GroupConsumerOptions: Sendable, Equatable {
    /// The position to start at in a partition without a committed offset.
    ///
    /// Any position but ``StartPosition/start`` is committed before the first record is delivered,
    /// so that the partition's next owner skips nothing.
    public var start: StartPosition
    /// The interval of automatic commits; `nil` to commit only explicitly.
    ///
    /// Automatic commits cover the batches after which the application has asked for the next event.
    /// They also happen before a partition is released, and before the member leaves.
    public var autoCommitInterval: Duration?
    /// The instance id of a static member, whose assignment survives a restart within the session.
    public var instanceID: String?
    /// The preferred assignor, `uniform` or `range`; the members' most common choice is used.
    public var assignor: String?
    /// The name of the application, shown in descriptions of the group.
    public var clientID = "cordwood-swift"
    /// The time to release a revoked partition before the member is removed; at least one second.
    public var rebalanceTimeout = Duration.seconds(300)
    /// Whether records of open and aborted transactions are delivered.
    public var isolation = Isolation.committed
    /// Approximate limit for the buffered batches of all topics, in bytes, on top of 4 MiB a leader.
    ///
    /// A compressed batch counts with its compressed size, although it is buffered decoded.
    public var bytesMax = 16 << 20

    /// Creates options.
    public init(
        start: StartPosition = .start, autoCommitInterval: Duration? = .seconds(1),
        instanceID: String? = nil
    ) {
        self.start = start
        self.autoCommitInterval = autoCommitInterval
        self.instanceID = instanceID
    }

    func validate() throws(CordwoodError) {
        let longest = Duration.seconds(86_400)
        guard bytesMax > 0 else {
            throw CordwoodError(.invalidArgument, "bytesMax must be positive, not \(bytesMax)")
        }
        guard (.seconds(1)...longest).contains(rebalanceTimeout) else {
            throw CordwoodError(.invalidArgument, "the rebalance timeout must be 1 s to 24 h")
        }
        if let autoCommitInterval, !(.milliseconds(1)...longest).contains(autoCommitInterval) {
            throw CordwoodError(.invalidArgument, "the commit interval must be 1 ms to 24 h")
        }
    }
}
