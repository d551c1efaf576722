// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import ClusterCore
public import PartitionRuntime
internal import Records
internal import Synchronization

/// The connected clients of a server, and what it has refused lately.
///
///     connection ──▶ ConnectedClient ──┐
///     refused login, request, … ───────┴──▶ ClientTable ──if asked──▶ ClientReport
///
/// Any thread may call.
public final class ClientTable: Sendable {
    private struct Refused: Hashable {
        var host: String
        var principal: String
        var reason: String
    }

    private struct State {
        var clients: [ObjectIdentifier: ConnectedClient] = [:]
        var refusals: [Refused: (count: UInt64, time: Timestamp)] = [:]
    }

    /// Milliseconds for which a refusal is kept.
    private static let refusalAge: Int64 = 3_600_000
    /// Limit of refusals, since strangers cause them: the latest are kept.
    package static let refusalsMax = 100
    private static let reasonSizeMax = 500

    private let clock: BrokerClock
    private let state = Mutex(State())

    /// An empty table.
    public init(clock: BrokerClock = .system) { self.clock = clock }

    /// Adds the connection of a client.
    public func add(
        _ language: ClientReport.Language, of caller: Caller, port: Int?
    ) -> ConnectedClient {
        let client = ConnectedClient(language, of: caller, port: port ?? 0, at: clock.now)
        state.withLock { $0.clients[ObjectIdentifier(client)] = client }
        return client
    }

    /// Removes a connection that has closed.
    public func remove(_ client: ConnectedClient) {
        state.withLock { _ = $0.clients.removeValue(forKey: ObjectIdentifier(client)) }
    }

    /// Notes that a client was refused something.
    public func noteRefusal(of caller: Caller, because reason: String) {
        noteRefusal(of: caller.principal.name, at: caller.host, because: reason)
    }

    /// Notes that a client was refused something before it has proven a name.
    public func noteRefusal(
        of principal: String = Principal.anonymous.name, at host: String, because reason: String
    ) {
        let refused = Refused(
            host: host, principal: principal,
            // Clients can send long names.
            reason: String(decoding: reason.utf8.prefix(Self.reasonSizeMax), as: UTF8.self))
        let now = clock.now
        state.withLock { state in
            if state.refusals[refused] == nil, state.refusals.count >= Self.refusalsMax,
                let oldest = state.refusals.min(by: { $0.value.time < $1.value.time })
            {
                state.refusals[oldest.key] = nil
            }
            state.refusals[refused, default: (0, now)].count += 1
            state.refusals[refused]?.time = now
        }
    }

    /// The number of open connections for each protocol.
    public var connectionCounts: [(language: String, count: Int)] {
        let clients = state.withLock { $0.clients.values.map(\.language) }
        return [ClientReport.Language.kafka, .grpc].map { language in
            ("\(language)", clients.count { $0 == language })
        }
    }

    /// The server's report on its clients.
    package var report: ClientReport {
        let (clients, refusals) = state.withLock { (Array($0.clients.values), $0.refusals) }
        let since = clock.now.advanced(by: -Self.refusalAge)
        return ClientReport(
            connections: clients.compactMap(\.report).sorted {
                ($0.start, $0.address) < ($1.start, $1.address)
            },
            refusals: refusals.filter { $0.value.time >= since }
                .sorted {
                    ($0.value.time, $0.key.host, $0.key.reason)
                        < ($1.value.time, $1.key.host, $1.key.reason)
                }
                .map { refused, value in
                    ClientReport.Refusal(
                        host: refused.host, principal: refused.principal, reason: refused.reason,
                        count: value.count, time: value.time.rawValue)
                })
    }
}
