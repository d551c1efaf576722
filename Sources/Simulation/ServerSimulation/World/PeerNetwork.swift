// SPDX-License-Identifier: Apache-2.0

internal import ControlCore
internal import Replication
internal import SimulationCore

/// The connections between servers, which deliver in order and lose what is in flight when they break.
final class PeerNetwork {
    /// A connection between two processes; each end learns of its loss at its own time.
    final class Connection {
        unowned let first: ServerProcess
        unowned let second: ServerProcess
        /// The introductions of both ends.
        let peers: (first: PeerValidator.Peer, second: PeerValidator.Peer)
        /// Whether nothing arrives any more.
        fileprivate var isBroken = false
        /// The arrival of the last message to each end.
        fileprivate var arrivals: (first: Int64, second: Int64) = (0, 0)

        fileprivate init(_ first: ServerProcess, _ second: ServerProcess) {
            self.first = first
            self.second = second
            peers = (first.introduction, second.introduction)
        }

        /// The introduction of the other end.
        func introduction(to process: ServerProcess) -> PeerValidator.Peer {
            process === first ? peers.second : peers.first
        }

        func peer(of process: ServerProcess) -> ServerProcess { process === first ? second : first }
    }

    /// The path between two machines.
    private struct Path {
        /// The number of faults that cut it.
        var cutCount = 0
        var delayedUntil: Int64 = 0
        var isDialing = false
        var connection: Connection?
    }

    /// Milliseconds after which each end of a connection notices its loss.
    private typealias Delays = (dialer: ClosedRange<Int64>, acceptor: ClosedRange<Int64>)

    /// The share of the messages between replicas that is lost, as in a full queue.
    var lossPercent = 0
    /// Whether the connections of a machine without power stay open as long as real ones.
    var waitsForKeepalive = false

    private let machines: [Machine]
    private let timeline: Timeline
    private let latency: Int64
    private var random: SplitMix64
    private var paths: [Path]

    /// Milliseconds after which a server notices that the other end is silent.
    private static let silence: ClosedRange<Int64> = 500...3000
    /// The same for real connections, which wait longer at the end that has accepted them.
    private static let keepalive: Delays = (5000...6000, 15_000...16_000)

    init(_ machines: [Machine], _ timeline: Timeline, latency: Int64, random: SplitMix64) {
        self.machines = machines
        self.timeline = timeline
        self.latency = latency
        self.random = random
        paths = Array(repeating: Path(), count: machines.count * machines.count)
    }

    private func index(_ one: Machine, _ other: Machine) -> Int {
        min(one.index, other.index) * machines.count + max(one.index, other.index)
    }

    func isCut(_ one: Machine, _ other: Machine) -> Bool { paths[index(one, other)].cutCount > 0 }

    // MARK: Connections

    /// Dials where a server wants a connection, and closes those that an end wants no more.
    func review() {
        for one in machines where one.process != nil {
            for other in machines[(one.index + 1)...] { review(one, other) }
        }
    }

    private func review(_ one: Machine, _ other: Machine) {
        let index = index(one, other)
        if let connection = paths[index].connection {
            let (first, second) = (connection.first, connection.second)
            let isKept =
                accepts(first, second, as: connection.peers.second)
                && accepts(second, first, as: connection.peers.first)
                && first.policy.dials(second) && second.policy.dials(first)
            if !isKept { close(index, noticedAfter: 0...latency) }
        }
        guard paths[index].connection == nil, !paths[index].isDialing, ends(one, other) != nil
        else {
            return
        }
        paths[index].isDialing = true
        timeline.after(random.time(1...250)) { [self] in
            paths[index].isDialing = false
            guard let (first, second) = ends(one, other) else { return }
            let connection = Connection(first, second)
            guard accepts(second, first, as: connection.peers.first),
                accepts(first, second, as: connection.peers.second)
            else { return review(one, other) }
            paths[index].connection = connection
            first.peers.open(connection)
            second.peers.open(connection)
        }
    }

    /// The processes of two machines, the dialing one first, if one can and wants to dial.
    private func ends(_ one: Machine, _ other: Machine) -> (ServerProcess, ServerProcess)? {
        guard !isCut(one, other), let first = one.process, let second = other.process else {
            return nil
        }
        if first.policy.dials(second) { return (first, second) }
        return second.policy.dials(first) ? (second, first) : nil
    }

    /// Whether a server accepts another one, which is told to stop after a final refusal.
    private func accepts(
        _ judge: ServerProcess, _ other: ServerProcess, as peer: PeerValidator.Peer
    )
        -> Bool
    {
        guard let refusal = judge.policy.refusal(of: peer, at: judge.time.milliseconds) else {
            return true
        }
        judge.trace("refuses: \(refusal.reason)")
        if refusal.isFinal {
            other.after(latency) { other.world.dismiss(other, because: refusal.reason) }
        }
        return false
    }

    /// Shows each server the running ones with its cluster's name, after a delay.
    func gossip() {
        timeline.after(random.time(0...1000)) { [self] in
            let running = machines.compactMap(\.process)
            for process in running {
                let name = process.machine.clusterName
                process.policy.setGossip(
                    running.filter { $0.machine.clusterName == name }.compactMap(\.gossipMember))
            }
            review()
        }
    }

    private func close(_ index: Int, noticedAfter delay: ClosedRange<Int64>) {
        close(index, noticedAfter: (delay, delay))
    }

    private func close(_ index: Int, noticedAfter delays: Delays) {
        guard let connection = paths[index].connection else { return }
        paths[index].connection = nil
        connection.isBroken = true
        for end in [connection.first, connection.second] {
            let delay = end === connection.first ? delays.dialer : delays.acceptor
            end.after(random.time(delay)) { end.peers.close(connection) }
        }
    }

    /// Closes the connections of a process that has ended.
    func noteEnd(of process: ServerProcess, isSilent: Bool) {
        let delay = isSilent ? Self.silence : 0...latency
        let delays = isSilent && waitsForKeepalive ? Self.keepalive : (delay, delay)
        for other in machines where other !== process.machine {
            close(index(process.machine, other), noticedAfter: delays)
        }
    }

    // MARK: Messages

    /// Has an action run at the other end of a connection, when a message would arrive there.
    func send(
        over connection: Connection, from sender: ServerProcess, mayBeLost: Bool = false,
        _ arrive: @escaping (ServerProcess) -> Void
    ) {
        guard !connection.isBroken, !(mayBeLost && random.happens(percent: lossPercent)) else {
            return
        }
        let receiver = connection.peer(of: sender)
        var time = max(
            timeline.now + random.exponential(mean: latency),
            paths[index(sender.machine, receiver.machine)].delayedUntil)
        if receiver === connection.first {
            time = max(time, connection.arrivals.first)
            connection.arrivals.first = time
        } else {
            time = max(time, connection.arrivals.second)
            connection.arrivals.second = time
        }
        timeline.after(time - timeline.now) { if !connection.isBroken { arrive(receiver) } }
    }

    // MARK: Faults

    func cut(_ one: Machine, _ other: Machine) {
        paths[index(one, other)].cutCount += 1
        close(index(one, other), noticedAfter: Self.silence)
    }

    /// Ends one cut of a path.
    func mend(_ one: Machine, _ other: Machine) {
        paths[index(one, other)].cutCount -= 1
        review()
    }

    func reset(_ one: Machine, _ other: Machine) {
        close(index(one, other), noticedAfter: 0...20)
        review()
    }

    func delay(_ one: Machine, _ other: Machine, until time: Int64) {
        paths[index(one, other)].delayedUntil = time
    }
}
