// SPDX-License-Identifier: Apache-2.0

import Completions
import Faults
import ShareCore
import Testing

@Suite("The lanes of a share host's calls")
struct CallLanesTests {
    /// Lanes with small limits, and calls that finish when the test says so.
    private final class Fixture {
        let lanes: CallLanes
        private(set) var begun: [String] = []
        private(set) var results: [Result<String, Fault>] = []
        private var running: [String: Completion<String>] = [:]

        init() {
            var limits = CallLanes.Limits()
            limits.server = 2
            limits.lookups = 1
            limits.deadLetters = 3
            limits.reminderBacklog = 1
            lanes = CallLanes(limits)
        }

        func run(_ names: String..., in lane: CallLanes.Lane) {
            for name in names {
                lanes.run(in: lane, then: { [unowned self] in results.append($0) }, call(name))
            }
        }

        func call(_ name: String) -> CallLanes.Call<String> {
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
        "runs no more calls at a time than the limit of their lane",
        arguments: [(CallLanes.Lane.lookups, 1), (.server(1), 2), (.deadLetters(topic: "dlq"), 3)])
    func limit(lane: CallLanes.Lane, count: Int) {
        fixture.run("a", "b", "c", "d", in: lane)
        #expect(fixture.begun.count == count)
    }

    @Test("begins one waiting call for each finished call, in order of arrival")
    func order() {
        fixture.run("a", "b", "c", "d", in: .server(1))
        fixture.finish("b")
        #expect(fixture.begun == ["a", "b", "c"])
        fixture.finish("c")
        #expect(fixture.begun == ["a", "b", "c", "d"])
        #expect(fixture.results == [.success("b"), .success("c")])
    }

    @Test("a failed call passes on its fault, and makes room")
    func failure() {
        fixture.run("a", "b", in: .lookups)
        fixture.finish("a", failing: .stopping)
        #expect(fixture.results == [.failure(.stopping)])
        #expect(fixture.begun == ["a", "b"])
    }

    @Test("a call that finishes while none waits makes room for exactly one later call")
    func room() {
        fixture.run("a", "b", in: .server(1))
        fixture.finish("a")
        fixture.run("c", "d", in: .server(1))
        #expect(fixture.begun == ["a", "b", "c"])
    }

    @Test("a full lane delays no call to another server")
    func independence() {
        fixture.run("a", "b", "c", in: .server(1))
        fixture.run("d", in: .server(2))
        #expect(fixture.begun == ["a", "b", "d"])
    }

    @Test("drops a reminder while too many calls wait for its server")
    func reminders() {
        fixture.run("a", "b", in: .server(1))
        fixture.lanes.remind(1, fixture.call("queued"))
        fixture.lanes.remind(1, fixture.call("dropped"))
        for name in ["a", "b", "queued"] { fixture.finish(name) }
        #expect(fixture.begun == ["a", "b", "queued"])
    }

    @Test("begins no waiting call after the stop")
    func stop() {
        fixture.run("a", "b", in: .lookups)
        fixture.lanes.stop()
        fixture.finish("a")
        #expect(fixture.begun == ["a"])
    }
}
