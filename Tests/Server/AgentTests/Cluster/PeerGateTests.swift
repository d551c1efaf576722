// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Faults
import Peers
import Testing

@testable import Agent

@Suite("Calls of servers that are not admitted")
struct PeerGateTests {
    @Test("are refused, except the request for admission")
    func newServer() async {
        func identity(_ server: UInt32) -> PeerIdentity {
            PeerIdentity(
                cluster: nil, server: server, store: 1,
                start: PeerIdentity.Start(incarnation: 1, mark: 1), name: "new", release: "1")
        }
        let gate = PeerGate(identity(1))
        func code(of kind: UInt16, from server: UInt32) async -> ErrorCode? {
            let call = IncomingCall(from: identity(server), kind: kind, payload: [])
            guard case .failure(let fault) = await gate.answer(call) else { return nil }
            return fault.code
        }
        let change = Broker.Admission.kind + 1
        #expect(await code(of: change, from: 0) == .invalidArgument)
        // The broker, which would answer, is not open.
        #expect(await code(of: Broker.Admission.kind, from: 0) == .unreachable)
        #expect(await code(of: change, from: 2) == .unreachable)
    }
}
