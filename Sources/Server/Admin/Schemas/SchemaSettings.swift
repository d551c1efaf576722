// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import ClusterCore
internal import Registry

/// The requests for `/config` and `/mode`.
struct SchemaSettings {
    /// Members that would change what serializers do, and so must not be ignored.
    private static let unsupported: [(name: String, code: RegistryError.Code)] = [
        ("defaultRuleSet", .invalidRuleSet), ("overrideRuleSet", .invalidRuleSet),
        ("alias", .notPermitted), ("compatibilityGroup", .notPermitted),
        ("defaultMetadata", .notPermitted), ("overrideMetadata", .notPermitted),
    ]

    private let call: SchemaCall

    init(_ call: SchemaCall) { self.call = call }

    func config() async throws -> JSON {
        let state = try await read(else: .levelNotSet) { $0.level != nil || $0.normalizes != nil }
        return config(in: state)
    }

    func setConfig() async throws -> JSON {
        for (name, code) in Self.unsupported where call.body[name]?.isBlank == false {
            throw RegistryError(code, "\(name) is not supported")
        }
        var update = SubjectChanges.Update()
        let level = call.body["compatibility"] ?? call.body["compatibilityLevel"]
        let normalizes = call.body["normalize"]?.asBool
        if let normalizes { update.normalizes = normalizes }
        if level?.isBlank == false || normalizes == nil {
            update.level = try CompatibilityLevel(name: level?.asString ?? "")
        }
        _ = try await call.schemas.configure(call.subject, update)
        return .members([
            "compatibility": (update.level ?? nil).map { .string($0.name) },
            "normalize": normalizes.map(JSON.bool),
        ])
    }

    func resetConfig() async throws -> JSON {
        var update = SubjectChanges.Update()
        update.level = .some(nil)
        update.normalizes = .some(nil)
        return config(in: try await reset(update) { $0.level != nil || $0.normalizes != nil })
    }

    func mode() async throws -> JSON {
        mode(in: try await read(else: .modeNotSet) { $0.mode != nil })
    }

    func setMode() async throws -> JSON {
        var update = SubjectChanges.Update()
        update.mode = try RegistryMode(name: call.body["mode"]?.asString ?? "")
        update.isForced = call.flag("force")
        return mode(in: try await call.schemas.configure(call.subject, update).after)
    }

    func resetMode() async throws -> JSON {
        var update = SubjectChanges.Update()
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
    private func reset(_ update: SubjectChanges.Update, isSet: (SchemaSubject.Settings) -> Bool)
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
        let settings = state.effectiveSettings(of: call.subject)
        let isStated = settings.normalizes || state.subject(call.subject).settings.normalizes != nil
        return .members([
            "compatibilityLevel": .string(settings.level.name),
            "normalize": isStated ? .bool(settings.normalizes) : nil,
        ])
    }

    private func mode(in state: RegistryState) -> JSON {
        .members(["mode": .string(state.effectiveSettings(of: call.subject).mode.name)])
    }
}
