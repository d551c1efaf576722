// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// Throttles: the only configurations of a broker that requests can change.
extension RequestHandlers {
    /// The throttles that are set for a server or for all, sorted by name.
    func throttleEntries(of server: UInt32, _ broker: Broker) -> [ConfigEntry] {
        let state = broker.clusterState
        let owners = Set([server, Throttle.allServers]).sorted(by: >)
        return Throttle.Kind.allCases.sorted { $0.name < $1.name }.compactMap { kind in
            let synonyms = owners.compactMap { owner in
                state.throttle(kind, of: owner).map {
                    ConfigEntry.Synonym(
                        name: kind.name, value: "\($0)",
                        source: owner == Throttle.allServers ? .allBrokers : .thisBroker)
                }
            }
            guard let acting = synonyms.first else { return nil }
            return ConfigEntry(
                name: kind.name, value: acting.value, source: acting.source, kind: .long,
                isReadOnly: false,
                documentation: kind == .leader
                    ? "The maximum rate, in bytes per second, at which the broker sends to new or lagging replicas."
                    : "No effect.", synonyms: synonyms)
        }
    }

    /// Changes the throttles of a broker, or those of all brokers if the name is empty.
    func configure(
        broker name: String, set: [String: String], reset: [String], replacesAll: Bool,
        validateOnly: Bool, in context: RequestContext
    ) async throws(Refusal) {
        let change = AuditChange.configureServer(
            name, set: set, reset: reset, replacesAll: replacesAll)
        let broker = try context.recording(change.dryRun(validateOnly))
            .clusterBroker(for: .alterConfigs)
        let kinds = Throttle.Kind.allCases
        if let other = Set(set.keys).subtracting(kinds.map(\.name)).min() {
            throw Refusal(
                .invalidRequest,
                "\(other) cannot be changed dynamically: a broker takes its settings from its "
                    + "configuration file, except for throttles")
        }
        guard let server = name.isEmpty ? Throttle.allServers : UInt32(name),
            name.isEmpty || server != Throttle.allServers
        else { throw Refusal(.invalidRequest, "broker \(name) does not exist") }
        // Other settings have no value that a request could remove.
        var changes: [Throttle] = []
        for kind in kinds where replacesAll || set[kind.name] != nil || reset.contains(kind.name) {
            let rate = try Self.rate(set[kind.name], of: kind)
            changes.append(Throttle(server: server, kind: kind, bytesPerSecond: rate))
        }
        do throws(Fault) {
            try await broker.clusterAdmin.setThrottles(changes, validateOnly: validateOnly)
        } catch {
            var refusal = Refusal(error)
            if error.code == .memberNotFound { refusal.code = .invalidRequest }
            throw refusal
        }
    }

    private static func rate(_ text: String?, of kind: Throttle.Kind) throws(Refusal) -> UInt64? {
        guard let text else { return nil }
        guard let rate = Quantity.bytes(text) else {
            throw Refusal(
                .invalidConfig, "\(kind.name) must be a number of bytes per second, not '\(text)'")
        }
        return UInt64(rate)
    }
}
