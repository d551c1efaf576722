// SPDX-License-Identifier: Apache-2.0

// The connections of a server to the brokers of another Kafka-protocol cluster, for mirrors.
//
//     MirrorCore ──SourceRequest──▶ KafkaClient ──▶ BrokerConnection ──▶ broker
//                                        └─ Dialer: TCP, TLS, ApiVersions, SASL
//
// `KafkaClient` selects a connection, `Dialer` makes one, and `BrokerConnection` matches responses
// with requests. The source is not trusted: sizes, times and counts all have limits.

package import Faults
internal import KafkaProtocol
package import MirrorCore
internal import NIOCore
internal import NIOPosix

/// The connections to one source: one for each address and each lane of requests.
///
/// Any thread may call. Unchecked `Sendable`: only the event loop touches the variables.
package final class KafkaClient: @unchecked Sendable {
    private struct Route: Hashable, Sendable {
        /// `nil` for any bootstrap server.
        var address: SourceAddress?
        var lane: SourceRequest.Lane
    }

    /// A connection that is being made, and the requests that wait for it.
    private struct Attempt {
        var number: Int
        var task: Task<Void, Never>
        var timeout: Scheduled<Void>
        var calls: [(request: SourceRequest, completion: BrokerConnection.Completion)] = []
    }

    /// The thread of all sources, apart from those of the listeners; it starts with the first request.
    ///
    /// It lasts as long as the process, since a name lookup cannot be cancelled and may end after ``close()``.
    static let loop = MultiThreadedEventLoopGroup(numberOfThreads: 1).next()

    private static let callsMax = 1024
    private static let routesMax = 512

    private let bootstrap: [SourceAddress]
    private let dialer: Dialer
    private var sessions: [Route: Dialer.Session] = [:]
    private var attempts: [Route: Attempt] = [:]
    /// Connections that close after their last response.
    private var retired: [BrokerConnection] = []
    private var callCount = 0
    private var attemptCount = 0
    /// The bootstrap server after the one that connected last, which may have stopped responding.
    private var turn = 0
    private var isClosed = false

    /// A client without connections.
    package init(_ access: SourceAccess) {
        precondition(!access.bootstrap.isEmpty, "a source has a bootstrap server")
        bootstrap = access.bootstrap
        dialer = Dialer(access)
    }

    package func send(
        _ request: SourceRequest,
        then completion: @escaping @Sendable (Result<SourceResponse, Fault>) -> Void
    ) {
        Self.loop.execute { [self] in
            guard !isClosed else { return completion(.failure(.linkClosed)) }
            guard callCount < Self.callsMax else {
                let message = "\(Self.callsMax) requests to the source are waiting for a response"
                return completion(.failure(Fault(.overloaded, message)))
            }
            callCount += 1
            dispatch(request) { [self] result in
                callCount -= 1
                completion(result)
            }
        }
    }

    package func close() async {
        await withCheckedContinuation { continuation in
            Self.loop.execute { [self] in
                isClosed = true
                for (route, attempt) in attempts {
                    finish(attempt.number, on: route, with: .failure(.linkClosed))
                }
                for connection in sessions.values.map(\.connection) + retired {
                    connection.close(.linkClosed)
                }
                (sessions, retired) = ([:], [])
                continuation.resume()
            }
        }
    }

    private func dispatch(
        _ request: SourceRequest, _ completion: @escaping BrokerConnection.Completion
    ) {
        let route = Route(address: request.address, lane: request.lane)
        if let session = sessions[route] {
            if session.connection.isOpen, .now() < session.renewal {
                return session.send(request, then: completion)
            }
            retire(route)
        }
        if attempts[route] == nil {
            guard makeRoom() else {
                let message = "\(Self.routesMax) connections to the source are in use"
                return completion(.failure(Fault(.overloaded, message)))
            }
            attempts[route] = connect(route)
        }
        attempts[route]?.calls.append((request, completion))
    }

    private func retire(_ route: Route) {
        guard let connection = sessions.removeValue(forKey: route)?.connection else { return }
        connection.closeWhenIdle()
        retired = (retired + [connection]).filter(\.isOpen)
    }

    /// Whether another connection may be made; closes an idle one if necessary.
    private func makeRoom() -> Bool {
        sessions = sessions.filter { $0.value.connection.isOpen }
        guard sessions.count + attempts.count >= Self.routesMax else { return true }
        guard let idle = sessions.first(where: { $0.value.connection.isIdle }) else { return false }
        retire(idle.key)
        return true
    }

    private func connect(_ route: Route) -> Attempt {
        attemptCount += 1
        let number = attemptCount
        let addresses = route.address.map { [$0] } ?? Array(bootstrap[turn...] + bootstrap[..<turn])
        // Unstructured: the connection serves all requests that arrive meanwhile; `finish` cancels the task.
        let task = Task { [self] in
            let result = await dialer.connect(toAnyOf: addresses)
            Self.loop.execute { self.finish(number, on: route, with: result) }
        }
        // Each step has a shorter limit, except for reading the password.
        let seconds = 50 + 10 * addresses.count
        let timeout = Self.loop.scheduleTask(in: .seconds(Int64(seconds))) { [self] in
            let fault = Fault(
                .deadlineExceeded, at: addresses[0],
                "did not log this server in within \(seconds) s")
            finish(number, on: route, with: .failure(fault))
        }
        return Attempt(number: number, task: task, timeout: timeout)
    }

    private func finish(_ number: Int, on route: Route, with result: Result<Dialer.Session, Fault>)
    {
        guard let attempt = attempts[route], attempt.number == number else {
            if case .success(let late) = result { late.connection.close(.linkClosed) }
            return
        }
        attempts[route] = nil
        attempt.timeout.cancel()
        switch result {
        case .success(let session):
            sessions[route] = session
            if route.address == nil,
                let index = bootstrap.firstIndex(of: session.connection.address)
            {
                turn = (index + 1) % bootstrap.count
            }
            for call in attempt.calls { session.send(call.request, then: call.completion) }
        case .failure(let fault):
            attempt.task.cancel()
            for call in attempt.calls { call.completion(.failure(fault)) }
        }
    }
}
