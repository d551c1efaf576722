// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import Logging
internal import Synchronization

/// The parts that all connections of a network share.
final class NetworkContext: Sendable {
    let settings: PeerSettings
    let delegate: any PeerNetworkDelegate
    let logger: Logger
    let refusals: RefusalLog
    let channels: ChannelRegistry
    /// `nil` for connections without TLS.
    let tls: ServerTLS?
    private let keys: Mutex<PeerKeys>
    /// The limit for unprocessed messages of one connection, in bytes.
    private let received: Atomic<Int>

    init(
        settings: PeerSettings, keys: [[UInt8]], tls: ServerTLS? = nil, logger: Logger,
        delegate: any PeerNetworkDelegate
    ) {
        self.tls = tls
        self.settings = settings
        self.delegate = delegate
        self.logger = logger
        refusals = RefusalLog(logger)
        channels = ChannelRegistry(unprovenMax: settings.unprovenMax)
        self.keys = Mutex(PeerKeys(keys))
        received = Atomic(settings.serverQueueMax / 2)
    }

    var receivedMax: Int {
        get { received.load(ordering: .relaxed) }
        set { received.store(newValue, ordering: .relaxed) }
    }

    func setKeys(_ keys: [[UInt8]]) { self.keys.withLock { $0 = PeerKeys(keys) } }

    /// Begins a handshake on a connection to another server.
    ///
    /// - Parameter address: The expected server; `nil` for any.
    func dialling(to address: PeerAddress?) -> Handshake {
        var hello = hello
        hello.expectedServer = address?.server ?? 0
        hello.expectedStore = address?.store ?? 0
        return .dialling(hello, keys: keys.withLock { $0 }) { [delegate] in delegate.judge($0) }
    }

    /// Begins a handshake on an accepted connection.
    func listening() -> Handshake {
        var hello = hello
        hello.identity.clusterName = ""
        return .listening(hello, keys: keys.withLock { $0 }) { [delegate] in delegate.judge($0) }
    }

    private var hello: Hello {
        var generator = SystemRandomNumberGenerator()
        let nonce = UInt128.random(in: 0...(.max), using: &generator)
        return Hello(identity: delegate.identity, nonce: nonce)
    }
}
