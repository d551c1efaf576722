// SPDX-License-Identifier: Apache-2.0

/// Wakes a thread of a server at the earliest time that was asked for.
final class Alarm {
    private unowned let process: ServerProcess
    private var due = Int64.max

    init(_ process: ServerProcess) { self.process = process }

    /// Runs an action after a delay, unless the alarm rings before that anyway.
    func set(after delay: Int64, _ ring: @escaping () -> Void) {
        let time = process.timeline.now + delay
        guard time < due else { return }
        due = time
        process.after(delay) { [self] in
            guard due == time else { return }
            due = .max
            ring()
        }
    }
}
