// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import ClusterCore
internal import Registry

/// The requests for `/config` and `/mode`.
struct SchemaSettings {
    private let call: SchemaCall

    init(_ call: SchemaCall) { self.call = call }

    func config() async throws -> JSON {
        config(in: try await read(else: .levelNotSet) { $0.hasConfig })
    }

    /// As in Confluent's registry, a null resets a setting other than the level.
    func setConfig() async throws -> JSON {
        var update = SettingsUpdate()
        for member in call.body.asObject ?? [] where SettingsUpdate.knows(member.name) {
            let value = member.value
            try update.set(member.name, to: value.isBlank ? "" : value.asString ?? value.text)
        }
        let level = call.body["compatibility"] ?? call.body["compatibilityLevel"]
        if level?.isBlank == false || !update.changesConfig {
            update.level = try CompatibilityLevel(name: level?.asString ?? "")
        }
        _ = try await call.schemas.configure(call.subject, update)
        return Self.json(
            [
                "compatibility": (update.level ?? nil).map { .string($0.name) },
                "normalize": (update.normalizes ?? nil).map(JSON.bool),
            ], update.options.compactMapValues { $0 })
    }

    func resetConfig() async throws -> JSON {
        config(in: try await reset(.configReset) { $0.hasConfig })
    }

    func mode() async throws -> JSON {
        mode(in: try await read(else: .modeNotSet) { $0.mode != nil })
    }

    func setMode() async throws -> JSON {
        var update = SettingsUpdate()
        update.mode = try RegistryMode(name: call.body["mode"]?.asString ?? "")
        update.isForced = call.flag("force")
        return mode(in: try await call.schemas.configure(call.subject, update).after)
    }

    func resetMode() async throws -> JSON {
        guard !call.subject.isEmpty || !call.flag("recursive") else {
            throw RegistryError(
                .notPermitted, "recursive is not supported; reset the mode of each subject")
        }
        var update = SettingsUpdate()
        update.mode = .some(nil)
        return mode(in: try await reset(update) { $0.mode != nil })
    }

    private func read(else code: RegistryError.Code, isSet: (SchemaSubject.Settings) -> Bool)
        async throws(RegistryError) -> RegistryState
    {
        try await call.schemas.read(.latest) { reader throws(RegistryError) in
            let settings = try reader.settings(of: call.subject)
            guard isSet(settings) || call.subject.isEmpty || call.flag("defaultToGlobal") else {
                throw RegistryError(
                    code,
                    "Subject '\(call.subject.prefix(300))' does not have this setting of its own")
            }
            return reader.state
        }
    }

    /// Returns the state before the reset.
    private func reset(_ update: SettingsUpdate, isSet: (SchemaSubject.Settings) -> Bool)
        async throws(RegistryError) -> RegistryState
    {
        let before = try await call.schemas.configure(call.subject, update).before
        guard call.subject.isEmpty || isSet(before.subject(call.subject).settings) else {
            throw RegistryError(
                .subjectNotFound, "Subject '\(call.subject)' does not have this setting of its own")
        }
        return before
    }

    private func config(in state: RegistryState) -> JSON {
        let rules = state.effectiveSettings(of: call.subject)
        let own = state.subject(call.subject).settings
        let isStated = rules.normalizes || own.normalizes != nil
        return Self.json(
            [
                "compatibilityLevel": .string(rules.level.name),
                "normalize": isStated ? .bool(rules.normalizes) : nil,
            ], call.flag("defaultToGlobal") ? rules.options : own.options)
    }

    private static func json(
        _ members: KeyValuePairs<String, JSON?>, _ options: [RegistryOption: Bool]
    ) -> JSON {
        let further = RegistryOption.allCases.compactMap { option in
            options[option].map {
                JSON.Member(
                    option.rawValue, option == .isLenient ? .string(option.text(of: $0)) : .bool($0)
                )
            }
        }
        return .object((JSON.members(members).asObject ?? []) + further)
    }

    private func mode(in state: RegistryState) -> JSON {
        .members(["mode": .string(state.effectiveSettings(of: call.subject).mode.name)])
    }
}
