// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import SimulationCore

/// Creates, configures and deletes topics, at random servers.
struct TopicOperator {
    let world: World
    var random: SplitMix64

    static let names = ["t0", "t1", "t2"]

    /// Sends a request to a random server; `then` runs if it succeeds.
    private mutating func request<Value>(
        _ name: String,
        _ operation: @escaping (ControlNode, @escaping Completion<Value>) throws(Fault) -> Void,
        then succeed: @escaping () -> Void = {}
    ) {
        world.request(name, &random, operation) { if case .success = $0 { succeed() } }
    }

    /// The name of a topic, which usually exists.
    private mutating func topic() -> String {
        let existing = Self.names.filter { world.history.state.topic($0) != nil }
        return random.pick(existing.isEmpty ? Self.names : existing)
    }

    /// A value that hardly any other request has, so that a change names its cause.
    private mutating func value(of name: String) -> String {
        let salt = random.pick(0...499)
        // A damaged replica must not become the only one.
        let few = world.plan.repairs.damagesFiles ? "3" : nil
        return switch name {
        case "retention.ms":
            random.pick(["-1", "\(500 + salt)", "\(1500 + salt)", "\(3_600_000 + salt)"])
        case "retention.bytes": random.pick(["-1", "-1", "\(300 + salt)"])
        case "segment.ms": "\(1000 + salt)"
        case "replicas": random.pick(["auto", few ?? "1", few ?? "2", "3", "5"])
        case "durability":
            world.plan.relaxesDurability ? random.pick(["fsync", "os", "interval(200)"]) : "fsync"
        case "cleanup.policy": random.pick(["delete", "compact", "delete,compact"])
        case "local.retention.ms": random.pick(["-1", "0", "\(salt)"])
        case RemoteTopicSettings.enableName, "remote.log.copy.disable",
            "remote.log.delete.on.disable":
            random.pick(["true", "false"])
        default: "\(100_000 + salt)"
        }
    }

    private mutating func settingName() -> String {
        if world.store != nil, random.happens(percent: 40) {
            return random.pick([
                RemoteTopicSettings.enableName, RemoteTopicSettings.enableName,
                "remote.log.copy.disable", "remote.log.delete.on.disable", "local.retention.ms",
            ])
        }
        if world.plan.compaction != nil, random.happens(percent: 20) { return "cleanup.policy" }
        return random.pick([
            "retention.ms", "retention.ms", "retention.ms", "retention.bytes", "segment.ms",
            "max.message.bytes", "durability", "replicas",
        ])
    }

    mutating func create(_ given: String? = nil) {
        let (name, count) = (given ?? random.pick(Self.names), random.pick([1, 1, 2, 3, 6]))
        var settings: [TopicOverride] = []
        for name in ["retention.ms", "segment.ms", "durability"] where random.happens(percent: 40) {
            settings.append(TopicOverride(name: name, value: value(of: name)))
        }
        // A cluster below the feature level has to get topics too.
        if let plan = world.plan.compaction, world.plan.featureLevelMax == .max {
            settings += plan.settings(&random)
        }
        settings += world.plan.remote?.settings(&random) ?? []
        let needsCopies =
            world.plan.repairs.replicatesAll || world.machines.contains(where: \.isDamaged)
        let replicas: ReplicaCount = random.pick(
            [.auto, .auto, .auto, .fixed(1), .fixed(2), .fixed(3)].map { needsCopies ? .auto : $0 })
        request("create \(name)") { [settings] node, done throws(Fault) in
            try node.topics.create(
                name, partitionCount: count, settings: settings, replicas: replicas, then: done)
        }
    }

    /// Changes several settings of one topic, each by a request of its own.
    mutating func configure(count: Int) {
        let topic = topic()
        for _ in 0..<count {
            let name = settingName()
            let value = random.happens(percent: 15) ? nil : value(of: name)
            let write = begin(topic, name, value)
            request("configure \(topic) \(name)=\(value ?? "")") { node, done throws(Fault) in
                try node.topics.configure(
                    topic, set: value.map { [TopicOverride(name: name, value: $0)] } ?? [],
                    reset: value == nil ? [name] : [], then: done)
            } then: { [world] in
                world.settings.acknowledge(write)
            }
        }
    }

    mutating func setDefaults() {
        for name in ["retention.ms", "segment.ms"] where random.happens(percent: 70) {
            setDefault(TopicOverride(name: name, value: value(of: name)))
        }
        guard random.happens(percent: 30) else { return }
        // The second change starts retention, while other servers create topics.
        let name = TopicSettingDefinition.policyName
        var next = TopicOperator(world: world, random: random.fork())
        setDefault(TopicOverride(name: name, value: "")) { [world] in
            guard !world.isCalm else { return }
            next.setDefault(TopicOverride(name: name, value: "delete"))
            for _ in 0..<3 {
                world.timeline.after(next.random.time(0...20)) {
                    if !world.isCalm { next.create() }
                }
            }
        }
    }

    private mutating func setDefault(_ entry: TopicOverride, then resume: @escaping () -> Void = {})
    {
        let write = begin(nil, entry.name, entry.value)
        request("set the default \(entry.name)=\(entry.value)") { node, done throws(Fault) in
            try node.defaults.configure(set: [entry], reset: [], then: done)
        } then: { [world] in
            world.settings.acknowledge(write)
            resume()
        }
    }

    mutating func recreate() {
        let name = topic()
        let write = begin(name, nil, nil)
        var next = TopicOperator(world: world, random: random.fork())
        request("delete \(name)") { node, done in
            node.topics.delete(name, then: done)
        } then: { [world] in
            world.settings.acknowledge(write)
            world.timeline.after(next.random.time(0...300)) {
                if !world.isCalm { next.create(name) }
            }
        }
    }

    mutating func addPartitions() {
        let name = topic()
        let count = min(
            8, (world.history.state.topic(name)?.partitionCount ?? 0) + random.pick(1...2))
        request("grow \(name)") { node, done throws(Fault) in
            try node.topics.grow(name, to: count, then: done)
        }
    }

    private func begin(_ topic: String?, _ name: String?, _ value: String?) -> SettingsLedger.Write
    {
        let write = SettingsLedger.Write(topic: topic, name: name, value: value)
        world.settings.begin(write, in: world.history.state)
        return write
    }
}
