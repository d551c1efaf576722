// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Coordination
internal import Faults
internal import GroupCore
internal import HostCore
internal import Participation
internal import Records
internal import Replication
internal import SimulationCore
internal import TransactionCore

/// Carries a server's calls about transactions to their receivers, late and repeatedly.
final class TransactionPort {
    /// Short enough for several rounds of inquiries in a run.
    static let inquiryInterval: Int64 = 1500

    private unowned let process: ServerProcess

    init(_ process: ServerProcess) { self.process = process }

    /// Makes calls, and passes on one reply to each.
    func send(
        _ calls: [TransactionCall], reply: @escaping (TransactionCall, TransactionReply) -> Void
    ) {
        for call in calls {
            process.after(delay()) { [self] in
                deliver(call) { [self] answer in
                    process.trace("\(call): \(answer)")
                    process.after(delay()) { reply(call, answer) }
                }
            }
            guard !process.world.isCalm, process.random.happens(percent: 10) else { continue }
            process.after(process.random.time(0...2000)) { [self] in deliver(call) { _ in } }
        }
    }

    private func delay() -> Int64 {
        !process.world.isCalm && process.random.happens(percent: 8)
            ? process.random.time(0...1000) : 0
    }

    private func deliver(_ call: TransactionCall, then reply: @escaping (TransactionReply) -> Void)
    {
        let group = log(of: call.destination)
        guard
            group.topic == GroupsTopic.id || group == .consumerGroups
                || process.control.catalog.contains(group.topic)
        else { return confirmDeletion(of: group.topic, then: reply) }
        let isLeading = !process.hasPeers || process.shards.replica(of: group)?.isReady == true
        guard
            let server = isLeading
                ? process.number : process.control.node?.view.leader(of: group)?.server
        else { return reply(.refused(.unavailable)) }
        guard server != process.number else { return serve(call, then: reply) }
        var payload: [UInt8] = []
        call.append(to: &payload)
        // During the faults calls time out earlier than on real servers, so that it happens often.
        let timeout = process.world.isCalm ? TransactionCore.waitMax + 1000 : 2000
        process.peers.call(server, .transactionSteps, payload, timeout: .milliseconds(timeout)) {
            result in
            var reader = ByteReader((try? result.get()) ?? [])
            reply((try? TransactionReply(&reader)) ?? .refused(.unavailable))
        }
    }

    /// The log whose leader is a destination.
    func log(of destination: TransactionCall.Destination) -> RaftGroupID {
        switch destination {
        case .coordinator(let subject): CoordinatorHost.log(of: subject, hasPeers: process.hasPeers)
        case .leader(let topic, let number):
            RaftGroupID(topic: TopicID(number: topic), partition: Int(number))
        }
    }

    private func confirmDeletion(
        of topic: TopicID, then reply: @escaping (TransactionReply) -> Void
    ) {
        process.control.request("catch up") { node, done in
            node.proposals.catchUp(then: done)
        } reply: { [process] (result: Result<Void, Fault>) in
            guard case .success = result, !process.control.catalog.contains(topic) else {
                return reply(.refused(.unavailable))
            }
            reply(.done)
        }
    }

    /// Answers a call of another server.
    func answer(_ payload: [UInt8], then respond: @escaping Completion<[UInt8]>) {
        guard let call = TransactionCall(decoding: payload) else {
            return process.timeline.fail("\(process.name) cannot decode a step of a transaction")
        }
        serve(call) { reply in respond(.success(reply.encoded)) }
    }

    /// Whether all the offsets that a transaction has in a log of groups are of deleted topics.
    ///
    /// These can return after a restart, when the transaction has ended; they are then aborted.
    private func isVoid(_ transaction: TransactionIdentity, in log: RaftGroupID) -> Bool {
        let records = process.coordinators.core(of: log)?.groups
            .snapshotRecords(from: nil, countMax: .max).records
        let topics = (records ?? []).compactMap { record -> UInt128? in
            guard case .pending(_, _, _, let offset?) = record, offset.transaction == transaction
            else { return nil }
            return offset.committed.topicID
        }
        let existing = process.world.history.state.topics.map(\.id.number)
        return !topics.isEmpty && !topics.contains(where: existing.contains)
    }

    private func serve(_ call: TransactionCall, then reply: @escaping (TransactionReply) -> Void) {
        let group = log(of: call.destination)
        guard case .end(let transaction, let outcome, let participant) = call else {
            return process.coordinators.request(.call(call), of: group, then: reply)
        }
        let isVoid = participant.groupID != nil && isVoid(transaction, in: group)
        if isVoid { process.world.transactions.voidTickets.insert(transaction.ticket) }
        let finish: (TransactionReply) -> Void = { [process] answer in
            if answer == .closed, !isVoid {
                process.world.transactions.noteEnd(of: transaction, outcome)
            }
            reply(answer)
        }
        guard participant.groupID == nil else {
            return process.coordinators.request(.call(call), of: group, then: finish)
        }
        process.shards.thread(of: group).append(
            outcome.marker(of: transaction.producer, at: process.time.wall), to: group,
            as: .marker(transaction), claim: .essential
        ) { result in
            guard case .success(let appended) = result else {
                return finish(.refused(.unavailable))
            }
            finish(appended.isDuplicate ? .done : .closed)
        }
    }
}
