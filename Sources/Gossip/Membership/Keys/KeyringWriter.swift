// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOPosix

/// Writes keyrings in order, off the event loop.
///
/// Owner: the node's event loop.
final class KeyringWriter {
    private let file: KeyringFile
    private let eventLoop: any EventLoop
    /// The queued writes; the first one is in progress.
    private var waiting = CircularBuffer<(keys: [GossipKey], done: (MembershipError?) -> Void)>()

    /// The maximum number of queued writes; further ones fail.
    private static let waitingMax = 64

    init(file: KeyringFile, eventLoop: any EventLoop) {
        self.file = file
        self.eventLoop = eventLoop
    }

    /// Writes keys after all earlier writes.
    ///
    /// - Parameter done: Called later on the event loop, with the error if the write failed.
    func write(_ keys: [GossipKey], done: @escaping (MembershipError?) -> Void) {
        guard waiting.count < Self.waitingMax else {
            let error = MembershipError(.keyringFile, "too many keyring writes are pending")
            return eventLoop.assumeIsolated().execute { done(error) }
        }
        waiting.append((keys, done))
        if waiting.count == 1 { writeFirst() }
    }

    private func writeFirst() {
        guard let keys = waiting.first?.keys else { return }
        let file = file
        NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) {
            try file.write(keys)
        }.assumeIsolated().whenComplete { result in
            let (_, done) = self.waiting.removeFirst()
            self.writeFirst()
            switch result {
            case .success: done(nil)
            case .failure(let error):
                done(
                    error as? MembershipError
                        ?? MembershipError(
                            .keyringFile, "the keyring file cannot be written", cause: error))
            }
        }
    }
}
