// SPDX-License-Identifier: Apache-2.0

import Completions
import Testing

@Suite("The agenda of a core")
final class AgendaTests {
    private let agenda = Agenda()
    private var log: [String] = []

    private func add(_ name: String) -> UInt64 {
        agenda.add { [unowned self] in log.append(name) }
    }

    /// Runs the agenda, and returns the names of the entries that ran.
    private func run(at now: Int64) -> [String] {
        log = []
        agenda.run(at: now)
        return log
    }

    @Test("woken entries run once, in the order in which they were woken")
    func waking() {
        let first = add("a")
        let second = add("b")
        for id in [second, first, second] { agenda.wake(id) }
        #expect(run(at: 0) == ["b", "a"])
        #expect(run(at: 0) == [])
    }

    @Test("an entry with several timers runs only at the earliest time")
    func earliestTimer() {
        let id = add("a")
        for time: Int64 in [20, 10, 30] { agenda.wake(id, at: time) }
        #expect(agenda.nextDeadline == 10)
        #expect(run(at: 9) == [])
        #expect(run(at: 10) == ["a"])
        #expect(run(at: 30) == [])
    }

    @Test("an entry can set a later timer after its timer has fired")
    func rearming() {
        let id = add("a")
        agenda.wake(id, at: 10)
        #expect(run(at: 10) == ["a"])
        agenda.wake(id, at: 20)
        #expect(run(at: 20) == ["a"])
    }

    @Test("a removed entry does not run")
    func removal() {
        let id = add("a")
        agenda.wake(id)
        agenda.wake(id, at: 10)
        agenda.remove(id)
        #expect(run(at: 10) == [])
    }
}
