// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Faults
internal import SimulationCore

/// Registers, deletes and configures schemas at random servers, each time on that server's own state.
final class SchemaRegistrar {
    private static let subjects = ["s0", "s1", "s2"]

    private unowned let world: World
    private var random: SplitMix64

    init(in world: World, random: SplitMix64) {
        self.world = world
        self.random = random
        resume()
    }

    private func resume() {
        world.timeline.after(world.plan.delay(random.time(20...600), from: world.timeline.now)) {
            [self] in
            guard !world.isCalm else { return }
            // Changes at one moment race with each other.
            for _ in 0..<random.pick(1...3) { change() }
            resume()
        }
    }

    private func change() {
        var (own, choices) = (random.fork(), random.fork())
        world.request("change a schema", &own) { [world] node, done in
            let change = Self.change(in: node.view.state.registry, &choices)
            node.schemas.submit(change) { result in
                if case .success = result { world.schemas.noteAcknowledgement(of: change) }
                done(result)
            }
        } reply: { (_: Result<RegistryState, Fault>) in
        }
    }

    private static func change(in state: RegistryState, _ random: inout SplitMix64) -> SchemaChange
    {
        let subject = state.subject(random.pick(subjects))
        var action = registration(in: subject, state, &random)
        if random.happens(percent: 35), !subject.versions.isEmpty {
            let version = random.pick(subject.versions)
            action = .delete(versions: [version.number], isPermanent: version.isDeleted)
        } else if random.happens(percent: 10) {
            let settings = SchemaSubject.Settings(level: random.pick(CompatibilityLevel.allCases))
            return SchemaChange(
                .configure(settings), of: random.pick(["", subject.name]), in: state)
        }
        return SchemaChange(action, of: subject.name, in: state)
    }

    /// One of a few schemas, which may reference the latest version of a subject.
    private static func registration(
        in subject: SchemaSubject, _ state: RegistryState, _ random: inout SplitMix64
    ) -> SchemaChange.Action {
        let used = state.subject(random.pick(subjects))
        let references = used.liveVersions.suffix(random.pick(0...1)).map {
            StoredSchema.Reference(name: "r", subject: used.name, version: $0.number, id: $0.id)
        }
        let content = UInt8(random.pick(0...5))
        let guid = references.reduce(UInt128(content)) { $0 | UInt128($1.id) << 8 }
        let known = state.entry(guid: guid)?.id
        let schema = StoredSchema(
            guid: guid, type: 0, text: [content], references: references, metadata: "")
        return .register(
            version: (subject.versions.last?.number ?? 0) + 1, id: known ?? 1,
            schema: known == nil ? schema : nil, isImported: false)
    }
}
