// SPDX-License-Identifier: Apache-2.0

/// Tells a hung thread from a slow one, by periodic readings of all watched threads.
///
/// A thread is *still* while it stays in one file operation, or in one step without running on a
/// processor. It is hung once it has been still for the limit, and until its next step. Slow is not hung:
///
/// - Each file operation is a step, so slow operations in a row do not add up.
/// - The end of a slow operation restarts the limit of all threads, which may have queued behind it.
/// - The limit grows with the time that the disk last took for a sync.
/// - A thread that an overloaded machine runs only now and then is not still.
///
/// Pure: the caller passes the time.
package struct HangDetector: Sendable {
    /// A hung thread.
    package struct Finding: Sendable, Equatable {
        package var thread: String
        /// Whether the thread is in a file operation, and so the disk is the cause.
        package var isCallingDisk: Bool
        package var duration: Duration
    }

    /// The current step of a thread.
    private struct Step {
        var reading: ThreadReading
        var stillTime = Duration.zero
        var processorTime = Duration.zero
        var isHung = false

        /// Whether two looks have found the thread in the same file operation.
        var isSlowCall: Bool { reading.activity == .callingDisk && stillTime > .zero }
    }

    /// The limit on a fast disk; syncs of 3 s stay well below it.
    private static let limitMin = Duration.seconds(5)
    /// The limit whatever the disk does, and for the processor time of one step.
    private static let limitMax = Duration.seconds(30)

    /// By the id of the thread.
    private var steps: [Int: Step] = [:]
    private var timeSinceSlowCall = Duration.zero

    package init() {}

    /// Takes the next readings, and returns the cause of a hang; `nil` if no thread is hung.
    ///
    /// - Parameters:
    ///   - elapsed: The time since the last look, without any time in which the process did not run.
    ///   - syncTime: The time that the disk last took to write and sync.
    package mutating func look(
        at readings: [ThreadReading], after elapsed: Duration, syncTime: Duration
    ) -> Finding? {
        let hasSlowCallEnded = readings.contains { reading in
            steps[reading.id].map { $0.isSlowCall && $0.reading.step != reading.step } ?? false
        }
        timeSinceSlowCall = hasSlowCallEnded ? .zero : timeSinceSlowCall + elapsed
        let limit = max(Self.limitMin, syncTime * 2)
        let current = readings.map { reading in
            var step = step(of: reading, after: elapsed)
            if exceeds(limit, step) { step.isHung = true }
            return step
        }
        steps = Dictionary(uniqueKeysWithValues: current.map { ($0.reading.id, $0) })
        return Self.cause(among: current)
    }

    private func step(of reading: ThreadReading, after elapsed: Duration) -> Step {
        guard var step = steps[reading.id], step.reading.step == reading.step,
            reading.activity != .waiting
        else { return Step(reading: reading) }
        let processorTime = reading.processorTime - step.reading.processorTime
        // The kernel may run a thread whose file operation never ends, to retry it.
        if reading.activity == .working, processorTime > .zero {
            step.stillTime = .zero
            step.processorTime += processorTime
        } else {
            step.stillTime += elapsed
        }
        step.reading = reading
        return step
    }

    private func exceeds(_ limit: Duration, _ step: Step) -> Bool {
        guard max(step.stillTime, step.processorTime) < Self.limitMax else { return true }
        let stillTime = min(step.stillTime, timeSinceSlowCall)
        switch (step.reading.role, step.reading.activity) {
        case (.sole, _): return stillTime >= limit
        // One sync may cover gigabytes.
        case (.pooled, .callingDisk): return stillTime >= limit * 2
        // Jobs take turns at locks.
        case (.pooled, _): return false
        }
    }

    /// Blames the disk if it can: a thread may hang on a lock whose holder waits for the disk.
    private static func cause(among steps: [Step]) -> Finding? {
        guard let hung = steps.first(where: \.isHung) else { return nil }
        let step = steps.filter(\.isSlowCall).max { $0.stillTime < $1.stillTime } ?? hung
        return Finding(
            thread: step.reading.role.name, isCallingDisk: step.isSlowCall,
            duration: max(step.stillTime, step.processorTime))
    }
}
