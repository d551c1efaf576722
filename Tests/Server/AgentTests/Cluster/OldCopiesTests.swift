// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Bytes
import ClusterCore
import Testing

@testable import Agent

/// Random histories of a server whose data directory is copied and restored at any time.
@Suite("Old copies of a data directory")
struct OldCopiesTests {
    /// A data directory, with all starts that it has seen.
    private struct Directory {
        /// The number of the copy.
        var copy = 0
        var starts: Set<StartID> = [.admission]
        var present = StartID.admission
        var lineage = StartLineage()

        var identity: PeerValidator.Peer {
            PeerValidator.Peer(server: 3, store: 30, start: present, lineage: lineage.starts)
        }
    }

    /// Another server, whose state of the cluster ends with one of the recorded starts.
    private struct Judge {
        var known = 0
        var judge = PeerValidator()
        /// The copies that it has accepted.
        var accepted: Set<Int> = []

        mutating func learn(_ recorded: [StartID], upTo count: Int) {
            known = count
            judge.setMembers(
                [
                    PeerServer(number: 3, store: 30, address: "", start: recorded[count])
                ], lastServer: 3)
        }
    }

    private struct History {
        var random: SplitMix64
        var recorded = [StartID.admission]
        var directories = [Directory()]
        var judges = [Judge(), Judge(), Judge()]
        var copyCount = 0
        var refusalCount = 0
        /// Broken promises, in words.
        var mistakes: Set<String> = []

        init(seed: UInt64) {
            random = SplitMix64(seed: seed)
            for index in judges.indices { judges[index].learn(recorded, upTo: 0) }
        }

        mutating func step() {
            let index = Int.random(in: directories.indices, using: &random)
            switch Int.random(in: 0..<8, using: &random) {
            case 0, 1: start(index)
            case 2:
                start(index)
                record(index, tells: true)
            case 3:
                start(index)
                record(index, tells: false)
            case 4 where directories.count < 6: directories.append(copy(of: index))
            case 5:
                let other = Int.random(in: directories.indices, using: &random)
                directories[index] = copy(of: other)
            case 6:
                let judge = Int.random(in: judges.indices, using: &random)
                let known = Int.random(in: judges[judge].known..<recorded.count, using: &random)
                judges[judge].learn(recorded, upTo: known)
            default:
                // A judge that restarts keeps nothing but the cluster's state.
                let judge = Int.random(in: judges.indices, using: &random)
                let known = judges[judge].known
                judges[judge] = Judge()
                judges[judge].learn(recorded, upTo: known)
            }
        }

        private mutating func copy(of index: Int) -> Directory {
            copyCount += 1
            var copy = directories[index]
            copy.copy = copyCount
            return copy
        }

        /// Starts a server on a directory; it may crash at once.
        private mutating func start(_ index: Int) {
            let incarnation = directories[index].present.incarnation + 1
            let start = StartID(incarnation: incarnation, mark: random.next())
            directories[index].present = start
            directories[index].starts.insert(start)
        }

        /// Asks the controller to record the present start.
        ///
        /// - Parameter tells: Whether the server lives to see the outcome.
        private mutating func record(_ index: Int, tells: Bool) {
            directories[index].lineage.add(directories[index].present)
            var controller = Judge()
            controller.learn(recorded, upTo: recorded.count - 1)
            guard controller.judge.validate(directories[index].identity) == nil else { return }
            // Some requests are lost.
            guard tells || Bool.random(using: &random) else { return }
            let last = recorded[recorded.count - 1].incarnation
            check(directories[index].present.incarnation > last, "a start is not the latest")
            recorded.append(directories[index].present)
            if tells { directories[index].lineage.confirm(directories[index].present) }
        }

        private mutating func check(_ holds: Bool, _ mistake: String) {
            if !holds { mistakes.insert(mistake) }
        }

        mutating func check() {
            for index in judges.indices {
                for directory in directories.shuffled(using: &random) {
                    let known = recorded[judges[index].known]
                    let isOld = !directory.starts.contains(known)
                    let other = directory.identity
                    let isDismissed = judges[index].judge.permanentRefusal(of: other) != nil
                    check(isDismissed || !isOld, "an old copy is not told to stop")
                    check(!isDismissed || isOld, "a directory with all starts is told to stop")
                    let refusal = judges[index].judge.validate(other)
                    check(refusal != nil || !isOld, "an old copy may connect")
                    if isOld { refusalCount += 1 }
                    let isLatest = directory.starts.contains(recorded[recorded.count - 1])
                    // Only another copy can keep the latest one out, until the state is newer.
                    let others = judges[index].accepted.subtracting([directory.copy])
                    check(
                        refusal == nil || !isLatest || !others.isEmpty,
                        "the latest directory may not connect")
                    guard refusal == nil else { continue }
                    judges[index].accepted.insert(directory.copy)
                    judges[index].judge.connectionOpened(to: other)
                    judges[index].judge.connectionClosed(to: other)
                }
            }
        }
    }

    @Test("never connect to a server that knows a later start, and others always do")
    func histories() {
        var refusalCount = 0
        for seed in 0..<300 as Range<UInt64> {
            var history = History(seed: seed)
            for _ in 0..<60 {
                history.step()
                history.check()
            }
            #expect(history.mistakes.isEmpty, "seed \(seed)")
            refusalCount += history.refusalCount
        }
        #expect(refusalCount > 1000)
    }
}
