// SPDX-License-Identifier: Apache-2.0

internal import SimulationCore

/// The clock and the events of a run, in milliseconds, with its trace and its first failure.
final class Timeline {
    private(set) var now: Int64 = 0
    private(set) var failure: String?
    var report = ServersReport()

    private var queue = EventQueue<() -> Void>()
    private let options: ServersOptions

    /// The events after which a run counts as endless.
    private static let eventsMax: UInt64 = 3_000_000

    init(_ options: ServersOptions) { self.options = options }

    func after(_ delay: Int64, _ action: @escaping () -> Void) {
        queue.plan(action, at: now + delay)
    }

    /// Runs the events up to a time, or up to a failure.
    func run(until end: Int64) {
        while failure == nil, let time = queue.nextTime, time <= end, let next = queue.popFirst() {
            now = time
            report.events += 1
            report.digest.mix(UInt64(time))
            next.event()
            if report.events > Self.eventsMax { fail("the events do not end") }
        }
        if failure == nil { now = max(now, end) }
    }

    /// Drops all events.
    func clear() { queue = EventQueue() }

    func fail(_ message: String) {
        trace("FAILED: \(message)")
        if failure == nil { failure = message }
    }

    func mark(_ mark: ServersMark) { report.marks.insert(mark) }

    func trace(_ line: @autoclosure () -> String) {
        guard let print = options.report, report.events >= options.reportFrom else { return }
        print("\(report.events) \(now) ms: \(line())")
    }
}
