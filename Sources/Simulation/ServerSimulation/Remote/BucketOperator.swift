// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import ControlCore
internal import Faults
internal import HostCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// An operator who reads the status, and runs the commands that it advises for lost objects.
final class BucketOperator {
    private unowned let world: World
    private let pause: Int64
    private var random: SplitMix64

    init(in world: World, _ plan: LossPlan, random: SplitMix64) {
        (self.world, pause, self.random) = (world, plan.operatorPause, random)
        tick()
    }

    private func tick() {
        world.timeline.after(1 + random.exponential(mean: pause)) { [self] in tick() }
        for problem in world.survey()?.health.problems ?? []
        where problem.name.hasPrefix("bucket-") && !problem.isWarning {
            world.timeline.trace("the status says: \(problem.message) \(problem.remedy)")
            if problem.name == "bucket-unusable" {
                putIdentityBack()
            } else {
                follow(problem.remedy)
            }
        }
    }

    /// Copies the identity from a backup of the bucket, if no server has seen it and could write another.
    private func putIdentityBack() {
        guard world.isCalm, let token = world.history.state.remote.token,
            let cluster = world.clusterID, let store = world.store,
            world.running.allSatisfy({ process in
                // A server without the file has seen nothing.
                let mark = try? BucketIdentityFile.read(
                    in: process.directory.path, on: process.machine.disk)
                return mark?.lastFound?.token != token
            })
        else { return }
        let key = ObjectKeys(of: cluster).identity(token)
        world.timeline.mark(.identityPutBack)
        store.bucket[key] = store.intact[key]
    }

    /// Runs `cordwood topic trim TOPIC -p PARTITION --before OFFSET`, if a remedy has that command.
    private func follow(_ remedy: String) {
        let words = remedy.split { $0 == " " || $0 == "`" }
        func word(after name: Substring) -> Substring {
            words.drop { $0 != name }.dropFirst().first ?? ""
        }
        guard let topic = world.history.state.topic(String(word(after: "trim"))),
            let partition = Int(word(after: "-p")),
            let offset = Int64(word(after: "--before").prefix(while: \.isNumber)).map({ Offset($0) }
            )
        else { return }
        let group = RaftGroupID(topic: topic.id, partition: partition)
        let silent = world.history.state.remote.loss(of: LogID(group))?.silentServers ?? []
        guard !remedy.contains("lost for good") || silent.allSatisfy(isLostForGood) else { return }
        world.copies?.checkAdvice(toDelete: LogID(group), before: offset)
        for process in world.running where process.shards.replica(of: group)?.isReady == true {
            process.trace("is asked to give up \(topic.name)-\(partition) before \(offset)")
            world.timeline.mark(.lostRecordsGivenUp)
            world.records.noteTrim(of: group, before: offset)
            process.shards.thread(of: group).deleteRecords(of: group, before: offset)
        }
    }

    /// Whether a server's machine is lost, or now runs another server on a new disk.
    private func isLostForGood(_ number: UInt32) -> Bool {
        guard let server = world.history.state.server(number),
            let machine = world.machines.first(where: { $0.name == server.name })
        else { return false }
        return machine.isLost || machine.process.map { $0.isReady && $0.number != number } == true
    }
}
