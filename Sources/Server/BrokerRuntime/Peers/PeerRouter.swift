// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import Replication
internal import Synchronization

/// Sends calls to servers, and passes the calls of servers to their handlers.
///
/// A call to this server goes directly to its handler, and a call across a cut link through a third
/// server. Any thread may call.
final class PeerRouter: Sendable {
    private typealias Handler = @Sendable ([UInt8]) async -> Result<[UInt8], Fault>

    /// The link of a standalone server.
    private struct NoLink: ClusterLink {
        func setPeers(_ peers: [PeerServer]) {}
        func send(_ message: NodeMessage) {}
        func tell(_ server: UInt32, kind: UInt16, payload: [UInt8]) {}

        func call(
            _ server: UInt32, kind: UInt16, payload: [UInt8], timeout: Duration
        ) async throws(Fault) -> [UInt8] {
            throw Fault(.unreachable, "this server is not part of a cluster")
        }
    }

    let link: any ClusterLink
    private let view: SharedView
    private let control: ControlPlane
    private let handlers = Mutex<[UInt16: Handler]>([:])

    init(view: SharedView, link: (any ClusterLink)?, control: ControlPlane) {
        self.view = view
        self.link = link ?? NoLink()
        self.control = control
    }

    /// Sets the handler of a call; the control plane answers all kinds without one.
    func register<Call: PeerCall>(
        _ type: Call.Type,
        _ handler: @escaping @Sendable (Call) async throws(Fault) -> Call.Response
    ) {
        register(Call.kind) { payload throws(Fault) in
            try await handler(Call.request(payload)).encoded
        }
    }

    /// Sets the handler of the payloads of a kind of call.
    func register(
        _ kind: PeerCallKind,
        _ handler: @escaping @Sendable ([UInt8]) async throws(Fault) -> [UInt8]
    ) {
        let erased: Handler = { payload in
            do throws(Fault) {
                return .success(try await handler(payload))
            } catch {
                return .failure(error)
            }
        }
        let earlier = handlers.withLock { $0.updateValue(erased, forKey: kind.rawValue) }
        precondition(earlier == nil, "two handlers of \(kind)")
    }

    /// Drops the handlers, which retain the parts that retain this router.
    func close() { handlers.withLock { $0 = [:] } }

    func answer(kind: UInt16, payload: [UInt8], from caller: PeerCaller) async -> Result<
        [UInt8], Fault
    > {
        if let handler = handlers.withLock({ $0[kind] }) { return await handler(payload) }
        do throws(Fault) {
            if kind == DetourCall.kind.rawValue {
                return .success(await passOn(try DetourCall.accept(payload, from: caller)).encoded)
            }
            return .success(try await control.answer(kind: kind, payload: payload, from: caller))
        } catch {
            return .failure(error)
        }
    }

    /// Makes the call of another server, whose connection limits the number and size of such calls.
    private func passOn(_ call: DetourCall) async -> DetourCall.Response {
        DetourCall.Response(
            await send(call.innerKind, call.payload, to: call.receiver, timeout: call.innerTimeout))
    }

    func call<Call: PeerCall>(_ server: UInt32, _ call: Call) async throws(Fault) -> Call.Response {
        let result = await self.call(server, Call.kind, call.encoded, timeout: Call.timeout)
        return try Call.response(result.get(), of: server)
    }

    func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration
    ) async -> Result<[UInt8], Fault> {
        guard server != view.own else {
            return await answer(kind: kind.rawValue, payload: payload, from: PeerCaller())
        }
        let detour = view.read { $0.detour(to: server) }
        let call = RoutedCall(kind, payload, to: server, timeout: timeout, detour: detour)
        return call.result(
            of: await send(call.kind.rawValue, call.payload, to: call.nextHop, timeout: timeout))
    }

    /// Calls another server over the connection to it.
    private func send(
        _ kind: UInt16, _ payload: [UInt8], to server: UInt32, timeout: Duration
    ) async -> Result<[UInt8], Fault> {
        do throws(Fault) {
            return .success(
                try await link.call(server, kind: kind, payload: payload, timeout: timeout))
        } catch {
            return .failure(error)
        }
    }
}
