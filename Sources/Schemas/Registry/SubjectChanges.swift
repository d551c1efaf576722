// SPDX-License-Identifier: Apache-2.0

package import ClusterCore

/// Decides on deletions, on changes of settings, and on reserved ids.
package enum SubjectChanges {
    /// Later ids lie above all imported ones, and must not run out.
    private static let importedIDMax: Int32 = 2_000_000_000

    /// Returns the change that keeps all ids up to one from new schemas; `nil` if they are kept already.
    package static func reservation(upTo id: Int32, _ state: RegistryState) throws(RegistryError)
        -> SchemaChange?
    {
        try checkImported(id)
        return id > state.lastID ? SchemaChange(.reserve(upTo: id), of: "", in: state) : nil
    }

    static func checkImported(_ id: Int32) throws(RegistryError) {
        guard id > importedIDMax else { return }
        throw RegistryError(.notPermitted, "an imported id is at most \(importedIDMax)")
    }

    /// Returns the deletion of one version, or of all for `nil`, and their numbers.
    package static func deletion(
        of version: VersionName?, in name: String, isPermanent: Bool, _ state: RegistryState
    ) throws(RegistryError) -> (change: SchemaChange, versions: [Int32]) {
        let all = try state.versions(of: name, includingDeleted: true)
        let mode = try writableMode(of: name, state)
        var chosen = all.filter { $0.isDeleted == isPermanent }
        if let version {
            let found = try state.version(
                version, of: name, includingDeleted: isPermanent || version != .latest)
            guard found.isDeleted == isPermanent else {
                throw wrongOrder(
                    "Subject '\(name)' Version \(found.number)",
                    isPermanent ? .versionNotSoftDeleted : .versionSoftDeleted)
            }
            chosen = [found]
        } else if chosen.isEmpty || isPermanent && chosen.count < all.count {
            throw wrongOrder(
                "Subject '\(name)'", isPermanent ? .subjectNotSoftDeleted : .subjectSoftDeleted)
        }
        let numbers = chosen.map(\.number)
        if isPermanent || mode != .import,
            let user = state.obstacle(toDeleting: Set(numbers), of: name, isPermanent: isPermanent)
        {
            let id = state.subject(user.subject).version(user.version)?.id ?? 0
            let remark = state.isLive(user) ? "" : ", which is soft-deleted and still readable"
            throw RegistryError(
                .referenced,
                "One or more references exist to the schema: from schema \(id)\(remark)")
        }
        return (
            SchemaChange(.delete(versions: numbers, isPermanent: isPermanent), of: name, in: state),
            numbers
        )
    }

    /// Returns the change of the settings of a subject, or of the registry; `nil` if nothing changes.
    package static func change(by update: SettingsUpdate, of name: String, _ state: RegistryState)
        throws(RegistryError) -> SchemaChange?
    {
        if !name.isEmpty { try SubjectName.check(name) }
        if update.changesConfig { _ = try writableMode(of: name, state) }
        let subject = state.subject(name)
        var settings = subject.settings
        if let level = update.level { settings.level = level }
        if let normalizes = update.normalizes { settings.normalizes = normalizes }
        if let mode = update.mode { settings.mode = mode }
        for option in RegistryOption.allCases {
            if let value = update.options[option] { settings.options[option] = value }
        }
        if settings.mode == .import, state.effectiveSettings(of: name).mode != .import,
            !update.isForced,
            (name.isEmpty ? state.subjects : [subject]).contains(where: { !$0.liveVersions.isEmpty }
            )
        {
            throw RegistryError(
                .notPermitted, "IMPORT mode needs force, since schemas are registered already")
        }
        return settings == subject.settings
            ? nil : SchemaChange(.configure(settings), of: name, in: state)
    }

    private static func writableMode(of name: String, _ state: RegistryState) throws(RegistryError)
        -> RegistryMode
    {
        let mode = state.effectiveSettings(of: name).mode
        guard mode == .readOnly else { return mode }
        throw RegistryError(
            .notPermitted,
            "\(name.isEmpty ? "The registry" : "Subject \(name)") is in READONLY mode")
    }

    private static func wrongOrder(_ what: String, _ code: RegistryError.Code) -> RegistryError {
        let isSoft = code == .subjectSoftDeleted || code == .versionSoftDeleted
        return RegistryError(
            code,
            isSoft
                ? "\(what) is soft-deleted; it can only be deleted permanently"
                : "\(what) must be soft-deleted before it is deleted permanently")
    }
}

extension CompatibilityLevel {
    package init(name: String) throws(RegistryError) {
        guard let level = Self.allCases.first(where: { $0.name == name.uppercased() }) else {
            let names = Self.allCases.map(\.name).joined(separator: ", ")
            throw RegistryError(
                .invalidLevel, "Invalid compatibility level; valid values: \(names)")
        }
        self = level
    }
}

extension RegistryMode {
    package init(name: String) throws(RegistryError) {
        guard let mode = Self.allCases.first(where: { $0.name == name.uppercased() }) else {
            let names = Self.allCases.map(\.name).joined(separator: ", ")
            throw RegistryError(.invalidMode, "Invalid mode; valid values: \(names)")
        }
        self = mode
    }
}
