// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import ClusterCore
internal import Records
internal import Synchronization

/// The open connection of a client, as `cordwood clients` shows it.
///
/// The connection's event loop writes, any thread may read.
public final class ConnectedClient: Sendable {
    private struct Facts {
        var caller: Caller
        var tlsVersion = ""
        var software = ""
        var clientID = ""
    }

    let language: ClientReport.Language
    private let address: String
    private let start: Timestamp
    private let facts: Mutex<Facts>
    private let receivedBytes = Atomic<UInt64>(0)
    private let sentBytes = Atomic<UInt64>(0)

    init(_ language: ClientReport.Language, of caller: Caller, port: Int, at start: Timestamp) {
        self.language = language
        address = HostPort.text(caller.host, port)
        self.start = start
        facts = Mutex(Facts(caller: caller))
    }

    /// Counts bytes that came from the client.
    public func received(_ byteCount: Int) {
        receivedBytes.wrappingAdd(UInt64(byteCount), ordering: .relaxed)
    }

    /// Counts bytes that go to the client.
    public func sent(_ byteCount: Int) {
        sentBytes.wrappingAdd(UInt64(byteCount), ordering: .relaxed)
    }

    /// Notes that the client has proven who it is.
    public func note(_ caller: Caller) { facts.withLock { $0.caller = caller } }

    /// Notes that the connection uses TLS of a version.
    public func note(tlsVersion: String) { facts.withLock { $0.tlsVersion = tlsVersion } }

    /// Notes the name and the version of the client's software.
    public func note(software: String) { facts.withLock { $0.software = software } }

    /// Notes the `client.id` of a Kafka client's requests.
    package func note(clientID: String) { facts.withLock { $0.clientID = clientID.shortened } }

    /// The connection's part of a report; `nil` before the client has sent anything, when a port that
    /// takes plaintext as well does not know whether it uses TLS.
    var report: ClientReport.Connection? {
        let facts = facts.withLock { $0 }
        let received = receivedBytes.load(ordering: .relaxed)
        guard received > 0 || !facts.tlsVersion.isEmpty else { return nil }
        var connection = ClientReport.Connection(
            language, from: address, of: facts.caller.principal, tlsVersion: facts.tlsVersion,
            software: facts.software, start: start.rawValue, receivedBytes: received,
            sentBytes: sentBytes.load(ordering: .relaxed),
            certificateEnd: facts.caller.validUntil?.rawValue ?? 0)
        connection.clientID = facts.clientID
        return connection
    }
}
