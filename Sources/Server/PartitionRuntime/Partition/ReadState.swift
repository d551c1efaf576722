// SPDX-License-Identifier: Apache-2.0

package import Records
internal import Synchronization

/// The state of a partition that decides whether a reader may read, at one moment.
package struct ReadState: Sendable {
    /// See ``Partition/bounds``; `nil` if the partition cannot be read.
    package var bounds: Range<Offset>?
    package var lastStableOffset: Offset
    package var term: Term
    package var isLeading: Bool
    package var isFollowingClosely: Bool
    package var isWithdrawn: Bool
    /// Rises with each change of these, and of ``Partition/followersInSync``.
    package var version: UInt64
}

extension Partition {
    package var readState: ReadState {
        published.withLock { published in
            ReadState(
                bounds: published.bounds, lastStableOffset: published.lastStableOffset,
                term: published.term,
                isLeading: published.leadingTerm != nil,
                isFollowingClosely: published.isFollowingClosely,
                isWithdrawn: published.isWithdrawn, version: published.subscribers.version)
        }
    }

    /// Has a queue told of all changes of the ``readState`` after a version, past ones included.
    package func subscribe(_ queue: ChangeQueue, slot: Int, after version: UInt64) {
        let callback = published.withLock { published in
            published.subscribers.add(queue, slot: slot)
            return published.subscribers.version == version ? nil : queue.add(slot, isUrgent: true)
        }
        callback?()
    }

    /// Ends one subscription of a queue that stays open.
    package func unsubscribe(_ queue: ChangeQueue, slot: Int) {
        published.withLock { $0.subscribers.remove(queue, slot: slot) }
    }
}
