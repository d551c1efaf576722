// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Faults
internal import Schemas

/// Plans the registrations and deletions of schemas, by trying them on a copy of the registry.
struct SchemaPlanner {
    private var registry: RegistryCopy
    private let file: ClusterFile
    private let entryCounts: [ExactName: Int]
    /// The versions that the entries of each subject have or will have, as far as they are planned.
    private var numbers: [ExactName: [Int32]] = [:]
    /// The identities of the versions that were compared, by subject and number.
    private var identities: [ExactName: [Int32: [UInt8]]] = [:]
    private(set) var steps: [ClusterPlan.Step] = []

    /// - Parameter registry: The registry with the settings that the file gives it.
    init(_ file: ClusterFile, in registry: RegistryCopy) {
        let subjects = file.subjects ?? []
        self.file = file
        self.registry = registry
        entryCounts = Dictionary(subjects.map { (ExactName($0.name), $0.versions.count) }) { $1 }
    }

    private var subjects: [ClusterFile.Subject] { file.subjects ?? [] }

    /// The subjects with live versions that the file neither lists nor ignores.
    var unlisted: [RegistryCopy.Subject] {
        registry.liveSubjects.filter {
            entryCounts[ExactName($0.name)] == nil && !file.ignores(subject: $0.name)
        }
    }

    /// Remarks on the subjects whose last entry is not their latest version.
    var notes: [String] {
        subjects.compactMap { subject in
            guard let last = numbers[ExactName(subject.name)]?.last,
                let latest = registry[subject.name].liveVersions.last?.number, last != latest
            else { return nil }
            return "the file ends with version \(last) of \(subject.name); the latest is \(latest)"
        }
    }

    /// Plans each entry after the earlier ones of its subject, and after those that it references.
    mutating func planRegistrations() throws(Fault) {
        var waiting = subjects
        while !waiting.isEmpty {
            var hasAdvanced = false
            for subject in waiting {
                while let entry = nextEntry(of: subject), try plan(entry, in: subject.name) {
                    hasAdvanced = true
                }
            }
            waiting.removeAll { nextEntry(of: $0) == nil }
            guard !hasAdvanced, let entry = waiting.first.flatMap(nextEntry) else { continue }
            throw Fault(.invalidValue, "the references of this schema lead to a cycle")
                .located(at: entry.source)
        }
    }

    /// Plans the deletion of the unlisted subjects, each after those that reference it.
    mutating func planDeletions() throws(Fault) {
        while let first = unlisted.first {
            var referrers: [ExactName: String] = [:]
            for subject in registry.liveSubjects {
                for reference in subject.liveVersions.flatMap(\.schema.references)
                where !reference.subject.isIdentical(to: subject.name) {
                    referrers[ExactName(reference.subject)] = subject.name
                }
            }
            let free = unlisted.filter { referrers[ExactName($0.name)] == nil }
            guard !free.isEmpty else {
                throw Fault(
                    .invalidValue,
                    "the subject \(first.name) cannot be pruned, since "
                        + "\(referrers[ExactName(first.name)] ?? "") references it",
                    hint: "List it under schemas; its name without versions is enough.")
            }
            for var subject in free {
                try registry.requireMode(of: subject.name, among: [.readWrite, .import])
                let change = ClusterChange.deleteSubject(
                    subject.name, versions: subject.liveVersions.count)
                steps.append(ClusterPlan.Step(change: change, source: ""))
                for index in subject.versions.indices { subject.versions[index].isDeleted = true }
                registry[subject.name] = subject
            }
        }
    }

    private func nextEntry(of subject: ClusterFile.Subject) -> ClusterFile.Version? {
        subject.versions.dropFirst(numbers[ExactName(subject.name)]?.count ?? 0).first
    }

    /// Finds or registers an entry; returns false if one of its references is not planned yet.
    private mutating func plan(_ entry: ClusterFile.Version, in name: String) throws(Fault) -> Bool
    {
        do throws(Fault) {
            var content = RegistryCopy.Content(type: entry.type, text: entry.text)
            for reference in entry.references {
                guard let version = try version(of: reference, from: name) else { return false }
                content.references.append(
                    .init(name: reference.name, subject: reference.subject, version: version))
            }
            let number: Int32
            if let found = find(content, metadata: entry.metadata, in: name) {
                number = found
            } else {
                number = try register(content, as: entry, in: name)
            }
            numbers[ExactName(name), default: []].append(number)
            return true
        } catch {
            throw error.located(at: "\(entry.source): \(name)")
        }
    }

    /// The version that a reference names; `nil` while it may still be planned.
    private func version(of reference: ClusterFile.Reference, from referrer: String) throws(Fault)
        -> Int32?
    {
        let count = entryCounts[ExactName(reference.subject)] ?? 0
        let planned = numbers[ExactName(reference.subject)] ?? []
        let mayFollow = planned.count < count && !reference.subject.isIdentical(to: referrer)
        let target = registry[reference.subject]
        let found: Int32?
        let description: String
        switch reference.target {
        case .entry(let position):
            found = planned.dropFirst(position - 1).first
            description = "entry \(position) in the file"
        case .version(let number):
            found = target.versions.first { $0.number == number }?.number
            description = "version \(number)"
        case .latest:
            found = mayFollow ? nil : planned.last ?? target.liveVersions.last?.number
            description = "version"
        }
        guard found == nil, !mayFollow else { return found }
        throw Fault(
            .invalidValue,
            "the reference \(reference.name) names \(reference.subject), which has no \(description)"
        )
    }

    /// The latest live version that has a schema.
    private mutating func find(_ content: RegistryCopy.Content, metadata: String?, in name: String)
        -> Int32?
    {
        let live = registry[name].liveVersions.filter {
            $0.schema.metadata == metadata ?? $0.schema.metadata
        }
        // An import can bring equivalent versions, of which the one with the same text goes first.
        let same = live.last {
            $0.schema.type == content.type && $0.schema.text.isIdentical(to: content.text)
                && $0.schema.references == content.references
        }
        if let same { return same.number }
        guard !live.isEmpty else { return nil }
        let identity = registry.identity(of: content)
        for version in live.reversed() {
            let own =
                identities[ExactName(name)]?[version.number]
                ?? registry.identity(of: version.schema)
            identities[ExactName(name), default: [:]][version.number] = own
            if own == identity { return version.number }
        }
        return nil
    }

    private mutating func register(
        _ content: RegistryCopy.Content, as entry: ClusterFile.Version, in name: String
    ) throws(Fault) -> Int32 {
        let subject = registry[name]
        var content = content
        content.metadata =
            entry.metadata ?? subject.liveVersions.last?.schema.metadata ?? content.metadata
        let suspension = entry.isUnchecked ? suspension(for: content, in: subject) : nil
        let rules = RegistryCopy.Rules(
            settings: registry.rules(of: name).settings.merging(suspension?.set ?? [:]) { $1 })
        var stored = content
        stored.text = try registry.check(content, after: subject.liveVersions, under: rules)
        // The normal form of a Protobuf schema can have other message indexes than its source.
        if rules.normalizes, let found = find(stored, metadata: entry.metadata, in: name) {
            return found
        }
        try registry.requireMode(of: name, among: [.readWrite])
        if let deleted = content.references.first(where: { registry[$0]?.isDeleted == true }) {
            throw Fault(
                .invalidValue, "version \(deleted.version) of \(deleted.subject) is deleted")
        }
        let last = subject.versions.last?.number ?? 0
        guard last < .max else { throw Fault(.invalidValue, "the versions are exhausted") }
        registry[name].versions.append(RegistryCopy.Version(number: last + 1, schema: stored))
        let change = ClusterChange.registerSchema(
            name, version: last + 1, content, suspending: suspension)
        steps.append(ClusterPlan.Step(change: change, source: entry.source))
        return last + 1
    }

    /// The change of settings under which a subject stores a schema as it is.
    private func suspension(for content: RegistryCopy.Content, in subject: RegistryCopy.Subject)
        -> SettingsChange
    {
        var lax = ClusterFile.Settings(values: [
            SettingKind.levelName: CompatibilityLevel.unchecked.name
        ])
        if !registry.accepts(content, after: [], under: RegistryCopy.Rules(settings: [:])) {
            lax.values[RegistryOption.validatesNewSchemas.rawValue] = "false"
        }
        let settings = registry.rules(of: subject.name).settings
        for name in [SettingKind.normalizeName, RegistryOption.validatesFields.rawValue]
        where settings[name] == "true" { lax.values[name] = "false" }
        return SettingsChange(.schema, from: subject.settings, to: lax, prunes: false)
    }
}

extension RegistryCopy {
    /// Throws unless a subject, or for an empty name the registry, is in one of some modes.
    func requireMode(of name: String, among modes: [RegistryMode]) throws(Fault) {
        let present = self[name].mode ?? mode
        guard !modes.contains(where: { $0.name == present }) else { return }
        throw Fault(
            .invalidValue, "\(name.isEmpty ? "the registry" : name) is in \(present) mode",
            hint: "Change the mode with cordwood schema level --mode READWRITE.")
    }
}

extension ClusterPlan {
    /// Plans the settings of the registry and its subjects, then the registrations, then the deletions.
    mutating func planSchemas(of file: ClusterFile, in registry: RegistryCopy) throws(Fault) {
        var registry = registry
        if let wanted = file.schemaDefaults {
            registry.defaults = try configure("", from: registry.defaults, to: wanted, in: registry)
        }
        guard let subjects = file.subjects else { return }
        for subject in subjects {
            let own = registry[subject.name].settings
            registry[subject.name].settings = try configure(
                subject.name, from: own, to: subject.settings, in: registry)
        }
        var planner = SchemaPlanner(file, in: registry)
        try planner.planRegistrations()
        if prunes { try planner.planDeletions() }
        for step in planner.steps { add(step.change, from: step.source) }
        unlisted += planner.unlisted.map { "subject \($0.name)" }
        notes += planner.notes
    }

    /// Plans the settings of a subject or of the registry, and returns them.
    private mutating func configure(
        _ name: String, from own: [String: String], to wanted: ClusterFile.Settings,
        in registry: RegistryCopy
    ) throws(Fault) -> [String: String] {
        let change = compare(
            .schema, of: name.isEmpty ? "schema_defaults" : "subject \(name)", own, wanted)
        guard !change.isEmpty else { return own }
        try Fault.locating(at: wanted.source) { () throws(Fault) in
            try registry.requireMode(of: name, among: [.readWrite, .import])
        }
        add(.configureSubject(name, change), from: wanted.source)
        return change.after
    }
}
