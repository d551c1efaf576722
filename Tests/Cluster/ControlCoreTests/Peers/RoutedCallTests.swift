// SPDX-License-Identifier: Apache-2.0

import Bytes
import Completions
import Faults
import Testing

@testable import ControlCore

@Suite("The route of a call between servers")
struct RoutedCallTests {
    /// A call to server 2; by default the link to it is cut, and server 3 reaches it.
    private func route(
        _ kind: PeerCallKind = .transactionSteps, timeout: Duration = .seconds(6),
        detour: UInt32? = 3
    ) -> RoutedCall {
        RoutedCall(kind, [7], to: 2, timeout: timeout, detour: detour)
    }

    private func code(of result: Result<[UInt8], Fault>) -> ErrorCode? {
        if case .failure(let fault) = result { fault.code } else { nil }
    }

    @Test("a call without a detour is sent and answered unchanged")
    func direct() {
        let call = route(detour: nil)
        #expect(call.nextHop == 2 && call.kind == .transactionSteps && call.payload == [7])
        #expect(call.result(of: .success([1])) == .success([1]))
        #expect(
            code(of: call.result(of: .failure(Fault(.invalidArgument, "")))) == .invalidArgument)
    }

    @Test("the third server gets the receiver, the kind, the payload and the timeout of a call")
    func detour() throws {
        let call = route()
        #expect(call.nextHop == 3 && call.kind == .detour)
        let inner = try DetourCall.accept(call.payload, from: PeerCaller())
        #expect(inner.receiver == 2 && inner.innerKind == 20 && inner.payload == [7])
        #expect(inner.innerTimeout == .seconds(6))
    }

    @Test("the third server limits the time for which it keeps a call")
    func timeoutLimit() throws {
        let call = route(timeout: .seconds(86_400))
        let inner = try DetourCall.accept(call.payload, from: PeerCaller())
        #expect(inner.innerTimeout == .seconds(60))
    }

    @Test("the receiver's response and its errors reach the caller unchanged")
    func results() {
        let results: [Result<[UInt8], Fault>] = [
            .success([]), .success([1, 2]), .failure(Fault(.invalidArgument, "unknown kind")),
            .failure(Fault(.offsetOutOfRange, "a", hint: "b", validOffsets: 3..<5)),
        ]
        for result in results {
            #expect(route().result(of: .success(DetourCall.Response(result).encoded)) == result)
        }
    }

    @Test("the receiver counts as unreachable if the third server cannot forward the call")
    func failedDetour() {
        let call = route()
        // An earlier release has no handler.
        var answers: [Result<[UInt8], Fault>] = []
        PeerHandlers().answer(call.kind.rawValue, call.payload, from: PeerCaller()) {
            answers.append($0)
        }
        answers += [.failure(Fault(.dataDirectoryUnusable, "removed")), .success([])]
        let codes = answers.map { code(of: call.result(of: $0)) }
        #expect(codes == [.unreachable, .unreachable, .unreachable])
        let late = call.result(of: .failure(Fault(.deadlineExceeded, "")))
        #expect(code(of: late) == .deadlineExceeded)
    }

    @Test(
        "a call that needs a direct connection is never sent or forwarded through a third server",
        arguments: [
            PeerCallKind.detour, .admit, .change, .present, .leaders, .remains, .restore, .files,
            .stopPhase, .stopPermit,
        ])
    func directOnly(kind: PeerCallKind) {
        #expect(route(kind).nextHop == 2 && route(kind).kind == kind)
        let call = DetourCall(
            receiver: 2, innerKind: kind.rawValue, timeoutMilliseconds: 1, payload: [])
        #expect(throws: Fault.self) { try DetourCall.accept(call.encoded, from: PeerCaller()) }
    }

    @Test("a server relays no call of a sender that was removed or runs on a copied data directory")
    func dismissedSender() {
        let dismissal = Fault(.dataDirectoryUnusable, "server 1 was removed from the cluster")
        let caller = PeerCaller { dismissal }
        #expect(throws: dismissal) { try DetourCall.accept(route().payload, from: caller) }
    }
}
