// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import Tokens

/// The effect of newly read settings on a running server.
struct SettingsChange {
    /// The settings that the server runs with afterwards.
    private(set) var settings: Settings
    /// The changes that apply at once.
    private(set) var taken: [String] = []
    /// The changes that need a restart.
    private(set) var waiting: [String] = []

    init(from running: Settings, to next: Settings) {
        settings = running
        for definition in SettingsTable.definitions {
            compare(definition, with: next, applies: definition.isReloaded)
        }
        let names = Set(running.listen.namedKafka.keys).union(next.listen.namedKafka.keys)
        for name in names.sorted() {
            // A removed listener stays open until the restart, and must keep its authentication.
            let stays = [running, next].allSatisfy { $0.listen[named: name].address != nil }
            for definition in SettingsTable.namedKafka(name) {
                compare(definition, with: next, applies: stays && definition.isReloaded)
            }
        }
        let issuers = Set((running.tokens.issuers + next.tokens.issuers).map(\.name)).sorted()
        for definition in issuers.flatMap(SettingsTable.issuerSection.definitions) {
            compare(definition, with: next, applies: false)
        }
        let sources = Set((running.sources + next.sources).map(\.name)).sorted()
        for definition in sources.flatMap(SettingsTable.sourceSection.definitions) {
            compare(definition, with: next, applies: false)
        }
    }

    /// The reasons to refuse the change: valid settings may rely on a part that needs a restart.
    var faults: [Fault] {
        let hint = "Restart the server to apply all changes together."
        if settings.tokens.issuers.isEmpty, !settings.keysWithOAuthBearer.isEmpty {
            let message = "the server runs without auth.issuers, which OAUTHBEARER requires"
            return [Fault(.invalidValue, message, hint: hint)]
        }
        guard settings.requiresAuthentication else { return [] }
        return settings.clientPorts.filter { !$0.requiresAuthentication }.map {
            Fault(
                .invalidValue,
                "the server runs with auth.required, and its \($0.name) port would accept "
                    + "unauthenticated clients",
                hint: hint)
        }
    }

    private mutating func compare(
        _ definition: SettingDefinition, with next: Settings, applies: Bool
    ) {
        let (old, new) = (definition.read(settings), definition.read(next))
        guard old != new else { return }
        let change = "\(definition.key): \(old) → \(new)"
        guard applies else { return waiting.append(change) }
        definition.copy(next, &settings)
        taken.append(change)
    }
}
