// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// The configurations of consumer groups.
extension RequestHandlers {
    /// The configurations of a group, sorted by name.
    func entries(ofGroup id: String, in scope: RequestScope) throws(Refusal) -> [ConfigEntry] {
        let settings: [SettingDescription]
        do throws(Fault) {
            settings = try scope.groupSettings(of: id)
        } catch {
            throw Refusal(ofGroup: error)
        }
        return settings.compactMap { setting -> ConfigEntry? in
            guard let key = GroupConfigKey(rawValue: setting.name) else { return nil }
            let own = ConfigEntry.Synonym(name: setting.name, value: setting.value, source: .group)
            let fallback = ConfigEntry.Synonym(
                name: "group.\(setting.name)", value: scope.groupDefault(key), source: .default
            )
            return ConfigEntry(
                name: setting.name, value: setting.value, source: setting.isSet ? .group : .default,
                kind: key.kafkaType, isReadOnly: false, documentation: key.documentation,
                synonyms: setting.isSet ? [own, fallback] : [fallback])
        }
    }

    func configure(
        group id: String, set: [String: String], reset: [String], replacesAll: Bool,
        validateOnly: Bool, in scope: RequestScope
    ) async throws(Refusal) {
        do throws(Fault) {
            try await scope.configureGroup(
                id, set: set, reset: reset, replacesAll: replacesAll, validateOnly: validateOnly)
        } catch {
            throw Refusal(ofGroup: error)
        }
    }
}

extension Refusal {
    fileprivate init(ofGroup fault: Fault) {
        self.init(fault)
        if fault.code == .accessDenied { code = .groupAuthorizationFailed }
    }
}
