// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ClusterCore
internal import Faults
internal import Schemas

/// A client's copy of the schema registry, on which registrations are tried before the first one is sent.
struct RegistryCopy: Sendable {
    struct Reference: Sendable, Equatable {
        var name: String
        var subject: String
        var version: Int32
    }

    /// A schema as it is registered.
    struct Content: Sendable, Equatable {
        var type: SchemaType
        var text: String
        var references: [Reference] = []
        /// In the spelling of `ClusterFile.Version.plain(metadata:)`.
        var metadata = RegistryCopy.noMetadata
    }

    struct Version: Sendable {
        var number: Int32
        var isDeleted = false
        var schema: Content
    }

    struct Subject: Sendable {
        var name: String
        var settings: [String: String] = [:]
        /// The mode that applies; `nil` for the registry's.
        var mode: String?
        /// Ascending by number.
        var versions: [Version] = []
        /// False for a subject that the caller sees only through the references of others.
        var isListed = true

        var liveVersions: [Version] { versions.filter { !$0.isDeleted } }
    }

    /// The settings that apply to a subject.
    struct Rules: Sendable {
        let settings: [String: String]

        var normalizes: Bool { settings[SettingKind.normalizeName] == "true" }

        var level: CompatibilityLevel {
            CompatibilityLevel.allCases.first { $0.name == settings[SettingKind.levelName] }
                ?? .backward
        }

        subscript(option: RegistryOption) -> String? { settings[option.rawValue] }
    }

    static let noMetadata = "{}"

    /// The settings of the registry itself.
    var defaults: [String: String] = [:]
    var mode = RegistryMode.readWrite.name
    private var subjects: [ExactName: Subject] = [:]

    /// A subject, which is empty if it does not exist.
    subscript(name: String) -> Subject {
        get { subjects[ExactName(name)] ?? Subject(name: name) }
        set { subjects[ExactName(name)] = newValue }
    }

    /// The listed subjects with a version that is not deleted, sorted by name.
    var liveSubjects: [Subject] {
        subjects.values.filter { $0.isListed && !$0.liveVersions.isEmpty }
            .sorted { $0.name.isBefore($1.name) }
    }

    /// The references whose versions this copy lacks.
    var missingReferences: [Reference] {
        subjects.values.flatMap(\.versions).flatMap(\.schema.references).filter { self[$0] == nil }
    }

    subscript(reference: Reference) -> Version? {
        self[reference.subject].versions.first { $0.number == reference.version }
    }

    func rules(of subject: String) -> Rules {
        Rules(settings: defaults.merging(self[subject].settings) { $1 })
    }

    // MARK: Comparing

    /// Bytes that are equal for the same schema in any layout.
    func identity(of content: Content) -> [UInt8] {
        // An imported schema need not parse, and is then compared by its text.
        guard let schema = try? parse(content) else {
            return [0, content.type.rawValue] + content.type.outline(of: content.text)
        }
        return [1, content.type.rawValue] + schema.identity.utf8
    }

    /// Checks a new version as the registry does, and returns the text that the registry stores.
    func check(_ content: Content, after live: [Version], under rules: Rules) throws(Fault)
        -> String
    {
        let schema = try parse(content)
        do {
            if rules[.validatesNewSchemas] != "false" { try schema.checkAsNew() }
        } catch {
            throw Fault(.invalidValue, "invalid schema (\(content.type.name)): \(error)")
        }
        let level = rules.level
        let isLenient = rules[.isLenient] == "LENIENT"
        for version in live.reversed().prefix(level.isTransitive ? .max : 1)
        where level != .unchecked {
            do {
                let old = try parse(version.schema)
                if level.isBackward { try schema.checkReading(old, isLenient: isLenient) }
                if level.isForward { try old.checkReading(schema, isLenient: isLenient) }
            } catch {
                throw Fault(
                    .invalidValue,
                    "the schema is not \(level.name) compatible with version \(version.number): "
                        + ((error as? Fault)?.message ?? "\(error)"),
                    hint: "Change the schema or the subject's level.")
            }
        }
        return schema.text(isNormal: rules.normalizes)
    }

    /// Whether a registration under some rules passes, and does not normalize the text.
    func accepts(_ content: Content, after live: [Version], under rules: Rules) -> Bool {
        // The reason is of no use here.
        guard let text = try? check(content, after: live, under: rules) else { return false }
        return !rules.normalizes || text == content.text
    }

    private func parse(_ content: Content) throws(Fault) -> Schema {
        do {
            return try Schema(content.type, content.text, dependencies: dependencies(of: content))
        } catch {
            throw Fault(.invalidValue, "invalid schema (\(content.type.name)): \(error)")
        }
    }

    /// The texts of direct and indirect references, each after its own.
    ///
    /// Of several versions of a shared file the nearest counts, then the latest, as in the registry.
    private func dependencies(of content: Content) -> [Schema.Dependency] {
        var chosen: [[String]: Content] = [:]
        var level = content.references
        while !level.isEmpty {
            let sorted = level.sorted { $0.version > $1.version }
            level = []
            for reference in sorted where chosen[[reference.name, reference.subject]] == nil {
                let target = self[reference]?.schema
                chosen[[reference.name, reference.subject]] = target
                level += target?.references ?? []
            }
        }
        var found: [Schema.Dependency] = []
        func add(_ reference: Reference) {
            guard let target = chosen.removeValue(forKey: [reference.name, reference.subject])
            else {
                return
            }
            for inner in target.references { add(inner) }
            found.append(Schema.Dependency(name: reference.name, text: target.text))
        }
        for reference in content.references { add(reference) }
        return found
    }
}
