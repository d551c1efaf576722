// SPDX-License-Identifier: Apache-2.0

internal import HostCore
internal import Synchronization
internal import Threading

/// A ``HostCore/DiscardPermit`` on its way from the shard with the metadata log to one that waits for it.
final class PendingPermit: Sendable {
    private let permit = Mutex<DiscardPermit?>(nil)
    private let waiter: BlockingQueue<LogThread.Command>

    init(for waiter: BlockingQueue<LogThread.Command>) { self.waiter = waiter }

    var value: DiscardPermit? { permit.withLock { $0 } }

    func issue(_ issued: DiscardPermit) {
        permit.withLock { $0 = issued }
        waiter.push(.permitted)
    }
}
