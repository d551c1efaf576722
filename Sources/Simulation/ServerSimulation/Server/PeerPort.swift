// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import ControlCore
internal import Faults
internal import Replication
internal import SimulationCore

/// A server's ends of its connections: encodes and decodes messages and notes, and tracks its calls.
final class PeerPort {
    private struct Call {
        var number: Int
        var connection: PeerNetwork.Connection
        var completion: Completion<[UInt8]>
    }

    /// The number of connections to members that have closed.
    private(set) var closedCount = 0

    private unowned let process: ServerProcess
    private var connections: [UInt32: PeerNetwork.Connection] = [:]
    private var calls: [Call] = []
    private var callCount = 0

    init(_ process: ServerProcess) { self.process = process }

    func open(_ connection: PeerNetwork.Connection) {
        let server = connection.peer(of: process).number
        if let old = connections[server] { close(old) }
        process.trace("connected to \(server)")
        connections[server] = connection
        process.policy.opened(to: connection.introduction(to: process))
        process.control.receive(.observed(.connected(server)))
    }

    func close(_ connection: PeerNetwork.Connection) {
        let server = connection.peer(of: process).number
        guard connections[server] === connection else { return }
        process.trace("disconnected from \(server)")
        connections[server] = nil
        if process.world.history.state.server(server) != nil { closedCount += 1 }
        process.policy.closed(to: connection.introduction(to: process))
        process.after(0) { [self] in process.world.network.review() }
        process.control.receive(.observed(.disconnected(server)))
        for call in calls where call.connection === connection {
            finish(call.number, .failure(Fault(.unreachable, "server \(server) is gone")))
        }
    }

    /// Whether a connection is open to this very process, not to an earlier one of its server.
    func isConnected(to other: ServerProcess) -> Bool {
        connections[other.number]?.peer(of: process) === other
    }

    func end() { (connections, calls) = ([:], []) }

    func send(_ message: NodeMessage) {
        guard let connection = connections[UInt32(message.to)], !process.machine.isStandingAside
        else { return }
        var message = message
        let hasSmallMTU =
            process.machine.hasSmallMTU || connection.peer(of: process).machine.hasSmallMTU
        if hasSmallMTU, message.encoded.count > LastingFault.smallMTU {
            // Real servers send entries over a connection of their own.
            message.messages.removeAll { !$0.entries.isEmpty }
        }
        let bytes = message.encoded
        process.timeline.report.digest.mix(UInt64(bytes.count))
        process.world.network.send(over: connection, from: process, mayBeLost: true) { receiver in
            do throws(PeerMessageError) {
                receiver.shards.receive(try NodeMessage(decoding: EntryBytes(copying: bytes)))
            } catch {
                receiver.timeline.fail("\(receiver.name) cannot decode a message: \(error)")
            }
        }
    }

    func tell(_ servers: [UInt32], _ note: PeerNotification) {
        let ((kind, payload), sender) = (note.encoded, process.number)
        for connection in servers.compactMap({ connections[$0] }) {
            process.world.network.send(over: connection, from: process) { receiver in
                guard let note = PeerNotification(kind: kind, payload: payload) else {
                    return receiver.timeline.fail("\(receiver.name) cannot decode a note")
                }
                receiver.control.receive(.observed(.notification(note, from: sender)))
            }
        }
    }

    /// Calls a server, which may be this one.
    func call(
        _ server: UInt32, _ kind: PeerCallKind, _ payload: [UInt8], timeout: Duration,
        then completion: @escaping Completion<[UInt8]>
    ) {
        guard server != process.number else {
            return process.control.answer(kind.rawValue, payload, then: completion)
        }
        let detour = process.control.node?.view.detour(to: server)
        let call = RoutedCall(kind, payload, to: server, timeout: timeout, detour: detour)
        send(call.kind.rawValue, call.payload, to: call.nextHop, timeout: timeout) {
            completion(call.result(of: $0))
        }
    }

    /// Calls another server over the connection to it.
    private func send(
        _ kind: UInt16, _ payload: [UInt8], to server: UInt32, timeout: Duration,
        then completion: @escaping Completion<[UInt8]>
    ) {
        guard let connection = connections[server] else {
            return completion(.failure(Fault(.unreachable, "server \(server) is not connected")))
        }
        callCount += 1
        let (number, network) = (callCount, process.world.network)
        calls.append(Call(number: number, connection: connection, completion: completion))
        network.send(over: connection, from: process) { receiver in
            let dismissal = receiver.policy.validator.permanentRefusal(
                of: connection.introduction(to: receiver))
            let caller = PeerCaller { dismissal.map { Fault(.dataDirectoryUnusable, $0.reason) } }
            let respond: Completion<[UInt8]> = { result in
                network.send(over: connection, from: receiver) { $0.peers.finish(number, result) }
            }
            if kind == DetourCall.kind.rawValue {
                receiver.peers.passOn(payload, from: caller, then: respond)
            } else if kind == PeerCallKind.transactionSteps.rawValue {
                receiver.transactions.answer(payload, then: respond)
            } else if MirrorPort.callKinds.contains(kind) {
                receiver.mirrors?.answer(kind, payload, then: respond)
            } else if SharePort.callKinds.contains(kind) {
                receiver.shares?.answer(kind, payload, then: respond)
            } else {
                receiver.control.answer(kind, payload, from: caller, then: respond)
            }
        }
        process.after(Int64(timeout / .milliseconds(1))) { [self] in
            finish(number, .failure(Fault(.deadlineExceeded, "a call has timed out")))
        }
    }

    /// Makes the call of another server, whose link to the receiver is cut.
    private func passOn(
        _ payload: [UInt8], from caller: PeerCaller, then respond: @escaping Completion<[UInt8]>
    ) {
        do throws(Fault) {
            let call = try DetourCall.accept(payload, from: caller)
            process.trace("passes call \(call.innerKind) on to \(call.receiver)")
            send(call.innerKind, call.payload, to: call.receiver, timeout: call.innerTimeout) {
                respond(.success(DetourCall.Response($0).encoded))
            }
        } catch {
            respond(.failure(error))
        }
    }

    private func finish(_ number: Int, _ result: Result<[UInt8], Fault>) {
        guard let index = calls.firstIndex(where: { $0.number == number }) else { return }
        calls.remove(at: index).completion(result)
    }
}
