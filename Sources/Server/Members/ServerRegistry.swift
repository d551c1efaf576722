// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import Synchronization

/// The members of the cluster, for all readers in this process.
///
/// One gossip task writes it; any thread may read it. Readers get values that do not change.
public final class ServerRegistry: Sendable {
    /// A change of the members, and the members after it.
    public struct Update: Sendable, Equatable {
        /// Counts the changes since the registry was created.
        ///
        /// A gap means that updates were dropped because the reader was slow; ``directory``
        /// includes their effects.
        public var sequence: UInt64
        /// The change.
        public var event: MemberEvent
        /// All members after the change.
        public var directory: ServerDirectory
    }

    private struct State {
        var directory = ServerDirectory()
        var sequence: UInt64 = 0
        var nextReader: UInt64 = 0
        /// In the order of their registration, which is also the order of delivery.
        var readers: [(id: UInt64, continuation: AsyncStream<Update>.Continuation)] = []
    }

    /// Updates buffered for each reader; beyond that, the oldest are dropped.
    public static let updatesMax = 256

    private let state = Mutex(State())

    /// An empty registry.
    public init() {}

    /// The present members of the cluster.
    public var directory: ServerDirectory { state.withLock { $0.directory } }

    /// Applies a change of membership from gossip.
    public func apply(_ event: MemberEvent) {
        publish { directory in directory.apply(event).map { [$0] } ?? [] }
    }

    /// Replaces all members, at the start and after missed events.
    public func replace(with members: [ClusterMember]) {
        publish { $0.replace(with: members) }
    }

    /// Returns the present members, and a stream of all later changes.
    ///
    /// A slow reader loses the oldest updates and sees a gap in their ``Update/sequence``.
    public func updates() -> (directory: ServerDirectory, updates: AsyncStream<Update>) {
        let (stream, continuation) = AsyncStream<Update>.makeStream(
            bufferingPolicy: .bufferingNewest(Self.updatesMax))
        let (id, directory) = state.withLock { state in
            state.nextReader += 1
            state.readers.append((state.nextReader, continuation))
            return (state.nextReader, state.directory)
        }
        continuation.onTermination = { [weak self] _ in
            self?.state.withLock { state in state.readers.removeAll { $0.id == id } }
        }
        return (directory, stream)
    }

    /// The number of readers of the changes.
    package var readerCount: Int { state.withLock { $0.readers.count } }

    private func publish(_ change: (inout ServerDirectory) -> [MemberEvent]) {
        state.withLock { state in
            for event in change(&state.directory) {
                state.sequence += 1
                let update = Update(
                    sequence: state.sequence, event: event, directory: state.directory)
                // Safe under the lock: this only fills the reader's buffer and wakes the reader.
                for reader in state.readers { reader.continuation.yield(update) }
            }
        }
    }
}
