// SPDX-License-Identifier: Apache-2.0

import Completions
import Faults
import ShareCore
import Testing

@Suite("The limits on concurrent calls for share groups, with one queue per destination")
struct CallLimiterTests {
    /// A limiter with small limits; each call finishes when the test says so.
    private final class Fixture {
        let callLimiter: CallLimiter
        private(set) var begun: [String] = []
        private(set) var results: [Result<String, Fault>] = []
        private var running: [String: Completion<String>] = [:]

        init() {
            var limits = CallLimiter.Limits()
            limits.server = 2
            limits.lookups = 1
            limits.deadLetters = 3
            limits.reminderBacklogMax = 1
            callLimiter = CallLimiter(limits)
        }

        func run(_ names: String..., for destination: CallLimiter.Destination) {
            for name in names {
                callLimiter.run(
                    for: destination, then: { [unowned self] in results.append($0) }, call(name))
            }
        }

        func call(_ name: String) -> CallLimiter.Call<String> {
            { [unowned self] completion in
                begun.append(name)
                running[name] = completion
            }
        }

        func finish(_ name: String, failing fault: Fault? = nil) {
            running.removeValue(forKey: name)?(fault.map { .failure($0) } ?? .success(name))
        }
    }

    private let fixture = Fixture()

    @Test(
        "no more calls to one destination run at a time than its limit allows",
        arguments: [
            (CallLimiter.Destination.lookups, 1), (.server(1), 2), (.deadLetters(topic: "dlq"), 3),
        ])
    func limit(destination: CallLimiter.Destination, count: Int) {
        fixture.run("a", "b", "c", "d", for: destination)
        #expect(fixture.begun.count == count)
    }

    @Test("when a call to a server finishes, the oldest waiting call to that server begins")
    func order() {
        fixture.run("a", "b", "c", "d", for: .server(1))
        fixture.finish("b")
        #expect(fixture.begun == ["a", "b", "c"])
        fixture.finish("c")
        #expect(fixture.begun == ["a", "b", "c", "d"])
        #expect(fixture.results == [.success("b"), .success("c")])
    }

    @Test("a failed call returns its error to the caller, and lets the next waiting call begin")
    func failure() {
        fixture.run("a", "b", for: .lookups)
        fixture.finish("a", failing: .stopping)
        #expect(fixture.results == [.failure(.stopping)])
        #expect(fixture.begun == ["a", "b"])
    }

    @Test("if a call finishes while no call is waiting, exactly one later call can take its slot")
    func room() {
        fixture.run("a", "b", for: .server(1))
        fixture.finish("a")
        fixture.run("c", "d", for: .server(1))
        #expect(fixture.begun == ["a", "b", "c"])
    }

    @Test("calls that wait for one server do not delay a call to another server")
    func independence() {
        fixture.run("a", "b", "c", for: .server(1))
        fixture.run("d", for: .server(2))
        #expect(fixture.begun == ["a", "b", "d"])
    }

    @Test("a reminder to load a share partition is dropped if too many calls wait for that server")
    func reminders() {
        fixture.run("a", "b", for: .server(1))
        fixture.callLimiter.sendReminder(to: 1, fixture.call("queued"))
        fixture.callLimiter.sendReminder(to: 1, fixture.call("dropped"))
        for name in ["a", "b", "queued"] { fixture.finish(name) }
        #expect(fixture.begun == ["a", "b", "queued"])
    }

    @Test("waiting calls never begin once the call queues have been stopped")
    func stop() {
        fixture.run("a", "b", for: .lookups)
        fixture.callLimiter.stop()
        fixture.finish("a")
        #expect(fixture.begun == ["a"])
    }
}
