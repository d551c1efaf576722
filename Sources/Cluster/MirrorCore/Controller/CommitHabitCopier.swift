// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import Replication

/// Copies the habits in the controller's ``CommitIntervals`` to this server, which may succeed it.
final class CommitHabitCopier {
    private let context: MirrorContext
    /// The schedule of each mirror, by its name.
    private var tasks: [String: PeriodicTask] = [:]

    init(_ context: MirrorContext) { self.context = context }

    private var isController: Bool { context.term(leading: .metadata) != nil }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(CommitHabitsCall.self) { [unowned self] call, _, completion throws(Fault) in
            guard isController else { throw Proposals.noController }
            completion(.success(.init(habits: context.commitHabits(of: call.mirror))))
        }
    }

    /// Forgets the mirrors that import no groups any more, and begins the copies that are due.
    func tick(_ mirrors: [Mirror]) {
        let names = mirrors.filter { !$0.groups.isEmpty }.map(\.name)
        if tasks.keys.contains(where: { !names.contains($0) }) {
            tasks = tasks.filter { names.contains($0.key) }
            context.commitIntervals.forgetMirrors(except: Set(names))
        }
        for name in names {
            let task = tasks[name] ?? PeriodicTask()
            tasks[name] = task
            guard !isController else { continue }
            task.tick(at: context.now, every: context.settings(of: name).offsetInterval) {
                [self] done in copyHabits(of: name, then: done)
            }
        }
    }

    /// Keeps the former habits if the controller does not answer.
    private func copyHabits(of mirror: String, then completion: @escaping Completion<Void>) {
        Steps { [context] next in
            context.callController(CommitHabitsCall(mirror: mirror), then: next)
        }
        .map { [self] (response: CommitHabitsCall.Response) -> Void in
            guard !isController, tasks[mirror] != nil else { return }
            context.commitIntervals.adopt(response.habits, of: mirror, at: context.now)
        }
        .run(then: completion)
    }
}
