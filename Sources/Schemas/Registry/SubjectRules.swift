// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Schemas

/// The settings that apply to a subject, and the checks of a new version that follow from them.
package struct SubjectRules: Sendable {
    package let level: CompatibilityLevel
    package let normalizes: Bool
    package let mode: RegistryMode
    /// The options that the subject or the registry sets.
    package let options: [RegistryOption: Bool]

    init(own: SchemaSubject.Settings, global: SchemaSubject.Settings) {
        level = own.level ?? global.level ?? .backward
        normalizes = own.normalizes ?? global.normalizes ?? false
        mode = own.mode ?? global.mode ?? .readWrite
        options = own.options.merging(global.options) { own, _ in own }
    }

    /// The parsed schema, if it is valid as a new version.
    func validated(_ candidate: SchemaCandidate) throws(RegistryError) -> Schema {
        let schema = try candidate.parsed.get()
        do {
            if options[.validatesNewSchemas] != false { try schema.checkAsNew() }
        } catch {
            throw RegistryError(.invalidSchema, "Invalid schema (\(candidate.type.name)): \(error)")
        }
        if options[.validatesFields] == true, candidate.type == .json,
            let name = schema.topLevelFields.first(where: { $0.hasPrefix("$$") })
        {
            throw RegistryError(
                .invalidSchema,
                "Invalid schema (JSON): validateFields refuses the prefix $$ of '\(name.prefix(100))'"
            )
        }
        return schema
    }

    /// The reasons why a schema cannot follow some versions; empty if it can.
    func conflicts(
        of new: Schema, _ metadata: SchemaMetadata, with versions: [SchemaSubject.Version],
        _ reader: RegistryReader
    ) -> [String] {
        let latest = versions.last.map { SchemaMetadata(of: reader.state[$0.id].schema) }
        let reserved = reservationConflicts(of: new, metadata, after: latest ?? .empty)
        guard level != .unchecked else { return reserved }
        for version in versions.reversed().prefix(level.isTransitive ? .max : 1) {
            let reasons = conflicts(of: new, with: version, reader)
            if !reasons.isEmpty { return reserved + reasons }
        }
        return reserved
    }

    private func conflicts(
        of new: Schema, with version: SchemaSubject.Version, _ reader: RegistryReader
    ) -> [String] {
        let name = "version \(version.number)"
        let old: Schema
        do {
            old = try reader.parse(reader.state[version.id].schema)
        } catch {
            return [
                "\(name) cannot be compared, so soft-delete it or set the level NONE: \(error.message)"
            ]
        }
        let pairs = [
            level.isBackward ? (new, old, "the new schema cannot read data of \(name)") : nil,
            level.isForward ? (old, new, "\(name) cannot read data of the new schema") : nil,
        ]
        var reasons: [String] = []
        for case (let reading, let writing, let summary)? in pairs {
            do {
                try reading.checkReading(writing, isLenient: options[.isLenient] == true)
            } catch {
                reasons.append("\(summary): \(error)")
            }
        }
        return reasons
    }

    private func reservationConflicts(
        of new: Schema, _ metadata: SchemaMetadata, after latest: SchemaMetadata
    ) -> [String] {
        guard options[.validatesFields] == true else { return [] }
        let reserved = metadata.reservedFields
        let released = latest.reservedFields.subtracting(reserved).sorted()
        let used = reserved.intersection(new.topLevelFields).sorted()
        return released.map { "the metadata no longer has '\($0)' in confluent:reserved" }
            + used.map { "the field '\($0)' is in confluent:reserved" }
    }
}
