// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Encryption
internal import Faults

/// Rules for values that depend on each other.
enum SettingsRules {
    struct Rule {
        /// The keys concerned; the first is the one to change.
        var keys: [String]
        /// The condition, such as `disk.low must be disk.critical or more`.
        var demand: String
        var code = ErrorCode.invalidValue
        var hint: String?
        var holds: (Settings) -> Bool
    }

    static let tlsHint = """
        Require TLS on this port, which needs tls.cert and tls.key, or accept the risk with \
        insecure_allow_plaintext=true (cordwood serve --insecure-allow-plaintext).
        """

    private static let keysHint = """
        Set gossip.keys.file to the same keys on all servers, or accept the risk with \
        --insecure-allow-plaintext.
        """

    private static var rules: [Rule] {
        limits + listeners + advertised + tls + access + kafka + gossip + discovery
    }

    private static var limits: [Rule] {
        [
            Rule(
                keys: ["disk.low", "disk.critical"],
                demand: "disk.low must be at least disk.critical",
                holds: { $0.disk.lowBytes >= $0.disk.criticalBytes }),
            Rule(
                keys: ["topics.default.max.message.bytes", "limits.record"],
                demand: "topics.default.max.message.bytes must not exceed limits.record",
                holds: { $0.topicDefaults.messageBytesMax <= $0.limits.recordBytes }),
            Rule(
                keys: ["topics.default.segment.bytes", "topics.default.max.message.bytes"],
                demand: """
                    topics.default.segment.bytes must be at least topics.default.max.message.bytes
                    """,
                holds: { $0.topicDefaults.segmentBytes >= $0.topicDefaults.messageBytesMax }),
            Rule(
                keys: ["topics.default.cleanup.policy", "cluster.feature_level_max"],
                demand: """
                    topics.default.cleanup.policy must be delete below feature level \
                    \(ClusterState.topicRulesLevel)
                    """,
                holds: {
                    $0.featureLevelMax >= ClusterState.topicRulesLevel
                        || $0.topicDefaults.cleanupPolicy == .delete
                }),
            Rule(
                keys: [
                    "topics.default.remote.storage.enable", "topics.default.local.retention.ms",
                    "topics.default.local.retention.bytes", "cluster.feature_level_max",
                ],
                demand:
                    "the defaults of tiering require feature level \(ClusterState.objectStorageLevel)",
                holds: {
                    let entries = TopicDefaults($0.topicDefaults).entries.filter {
                        $0.name != TopicSettingDefinition.policyName
                    }
                    return $0.featureLevelMax >= TopicDefaults.featureLevel(of: entries)
                }),
            Rule(
                keys: ["limits.queue", "limits.record"],
                demand: "limits.queue must be at least limits.record",
                holds: { $0.limits.queueBytes >= $0.limits.recordBytes }),
            Rule(
                keys: ["kafka.groups.session.min", "kafka.groups.session.max"],
                demand: "kafka.groups.session.min must not exceed kafka.groups.session.max",
                holds: { $0.kafka.groupSessionMin <= $0.kafka.groupSessionMax }),
        ]
    }

    private static var listeners: [Rule] {
        [
            Rule(
                keys: ["listen.grpc.address"],
                demand: "without TLS, listen.grpc.address must be a loopback address",
                code: .plaintextRefused,
                hint: tlsHint,
                holds: { settings in
                    // Names are resolved and checked when the node starts.
                    settings.allowsPlaintext(on: .grpc)
                        || settings.listen.grpcAddress.isLoopback != false
                }),
            Rule(
                keys: ["listen.kafka.address"],
                demand: "without TLS, listen.kafka.address must be a loopback address",
                code: .plaintextRefused,
                hint: tlsHint,
                holds: { settings in
                    settings.allowsPlaintext(on: .kafka)
                        || settings.listen.kafkaAddress?.isLoopback != false
                }),
            Rule(
                keys: ["listen.admin.address"],
                demand: "without TLS, listen.admin.address must be a loopback address",
                code: .plaintextRefused,
                hint: tlsHint,
                holds: { settings in
                    settings.allowsPlaintext(on: .admin)
                        || settings.listen.adminAddress?.isLoopback != false
                }),
            Rule(
                keys: ["listen.schemas.address"],
                demand: "without TLS, listen.schemas.address must be a loopback address",
                code: .plaintextRefused,
                hint: tlsHint,
                holds: { settings in
                    settings.allowsPlaintext(on: .admin)
                        || settings.listen.schemasAddress?.isLoopback != false
                }),
            Rule(
                keys: ["listen.peers.address"],
                demand: "without gossip keys, listen.peers.address must be a loopback address",
                code: .plaintextRefused,
                hint: keysHint,
                holds: { settings in
                    settings.allowsPlaintext(on: .servers) || settings.gossip.hasKeys
                        || settings.listen.peersAddress?.isLoopback != false
                }),
            Rule(
                keys: ["gossip.bind", "listen.peers.address", "gossip.seeds"],
                demand: "cluster discovery requires gossip, which is disabled",
                holds: { settings in
                    settings.listen.peersAddress == nil || settings.gossip.bind != nil
                        || settings.gossip.seeds.isEmpty
                }),
        ]
    }

    private static var advertised: [Rule] {
        let keys: [(String, KeyPath<ListenSettings, String>)] = [
            ("listen.grpc.advertise", \.grpcAdvertise),
            ("listen.kafka.advertise", \.kafkaAdvertise),
            ("listen.peers.advertise", \.peersAdvertise),
        ]
        return keys.map { dialable($0.0, $0.1) }
    }

    /// The rule for an advertised address.
    static func dialable(_ key: String, _ path: KeyPath<ListenSettings, String>) -> Rule {
        Rule(
            keys: [key], demand: "\(key) must be a specific, reachable address and port",
            hint: "Specify the address at which this server is reachable, or remove the setting.",
            holds: { settings in
                guard let address = ListenAddress(settings.listen[keyPath: path]) else {
                    return true
                }
                return !address.isUnspecified && address.port != 0
            })
    }

    private static var tls: [Rule] {
        [
            Rule(
                keys: ["tls.cert", "tls.key"],
                demand: "tls.cert and tls.key must be set together",
                holds: { $0.tls.certificate.isEmpty == $0.tls.key.isEmpty }),
            Rule(
                keys: ["tls.mode", "tls.grpc.mode", "tls.kafka.mode", "tls.cert"],
                demand: "TLS requires a certificate",
                hint: "Set tls.cert and tls.key.",
                holds: { !$0.tls.isOn || !$0.tls.certificate.isEmpty }),
            Rule(
                keys: [
                    "tls.client_auth", "tls.grpc.client_auth", "tls.kafka.client_auth", "tls.ca",
                ],
                demand: "verifying client certificates requires a CA certificate",
                hint: "Set tls.ca.",
                holds: { settings in
                    !settings.tls.authorities.isEmpty
                        || [TLSProtocol.grpc, .kafka].allSatisfy {
                            settings.tls.clients(of: $0) == .none
                        }
                }),
            Rule(
                keys: ["tls.ca", "tls.cert"],
                demand: "client certificates require TLS",
                hint: "Set tls.cert and tls.key.",
                holds: { $0.tls.authorities.isEmpty || !$0.tls.certificate.isEmpty }),
            Rule(
                keys: ["tls.ca", "listen.peers.address"],
                demand: "TLS between servers requires a CA certificate",
                hint: "Set tls.ca.",
                holds: { settings in
                    settings.tls.mode(of: .servers) == .off || settings.listen.peersAddress == nil
                        || !settings.tls.authorities.isEmpty
                }),
            Rule(
                keys: ["tls.grpc.mode", "tls.mode", "listen.peers.address"],
                demand: """
                    TLS must be enabled for both the gRPC port and the peer port, or for neither: \
                    servers connect to each other on both
                    """,
                hint: "Remove tls.grpc.mode, or set both to optional or required.",
                holds: { settings in
                    settings.listen.peersAddress == nil
                        || (settings.tls.mode(of: .grpc) == .off)
                            == (settings.tls.mode(of: .servers) == .off)
                }),
        ]
    }

    private static var access: [Rule] {
        [
            Rule(
                keys: ["auth.casbin.model", "auth.casbin.policy"],
                demand: "auth.casbin.model and auth.casbin.policy must be set together",
                holds: { $0.casbin.model.isEmpty == $0.casbin.policy.isEmpty }),
            Rule(
                keys: ["kafka.sasl.mechanisms", "auth.required"],
                demand: "with auth.required, the Kafka port must require authentication",
                hint: """
                    Set kafka.sasl.mechanisms, require TLS with client certificates, or set \
                    listen.kafka.address to none.
                    """,
                holds: { settings in
                    !settings.requiresAuthentication
                        || settings.listen.kafkaAddress == nil
                        || settings.kafkaRequiresAuthentication
                }),
        ]
    }

    private static var kafka: [Rule] {
        [
            Rule(
                keys: ["kafka.sasl.session"],
                demand: "the SASL session is too short for clients to reauthenticate",
                hint: "Set it to 5s or more, or to 0.",
                holds: { $0.kafka.saslSessionMax == 0 || $0.kafka.saslSessionMax >= 5000 })
        ]
    }

    private static var gossip: [Rule] {
        [
            Rule(
                keys: ["cluster.expect", "gossip.seeds"],
                demand: "the number of servers in gossip.seeds must equal cluster.expect",
                hint: "List all servers that bootstrap the cluster, including this one.",
                holds: { settings in
                    settings.expectedServers == 0
                        || settings.gossip.seeds.count == settings.expectedServers
                }),
            Rule(
                keys: ["cluster.expect", "listen.peers.address"],
                demand: "bootstrapping a cluster requires a peer address",
                hint: "Set listen.peers.address, or --peers.",
                holds: { $0.expectedServers == 0 || $0.listen.peersAddress != nil }),
            Rule(
                keys: ["gossip.bind"],
                demand: "without gossip keys, gossip.bind must be a loopback address",
                code: .plaintextRefused,
                hint: keysHint,
                holds: { settings in
                    settings.listen.insecureAllowPlaintext || settings.gossip.hasKeys
                        || settings.gossip.bind?.isLoopback != false
                }),
            Rule(
                keys: ["gossip.advertise"],
                demand: "gossip.advertise must be a specific, reachable address",
                hint: "Specify the address at which the other servers reach this machine.",
                holds: { ListenAddress($0.gossip.advertise)?.isUnspecified != true }),
            Rule(
                keys: ["gossip.seeds", "gossip.bind", "gossip.advertise"],
                demand: "remote servers cannot reach this server at a loopback address",
                hint: """
                    Set gossip.bind to a non-loopback address, or gossip.advertise to the address \
                    at which the other servers reach this machine.
                    """,
                holds: { settings in
                    // Names are resolved and checked when the node starts.
                    guard settings.gossip.bind != nil,
                        settings.gossip.advertised?.isLoopback == true
                    else { return true }
                    return !settings.gossip.seeds.contains { $0.isLoopback == false }
                }),
            Rule(
                keys: ["gossip.seeds", "listen.peers.address", "listen.peers.advertise"],
                demand: "remote servers cannot connect to this server at a loopback address",
                hint: """
                    Set listen.peers.address to a non-loopback address, or listen.peers.advertise \
                    to the address at which the other servers reach this machine.
                    """,
                holds: { settings in
                    guard let address = settings.listen.peersAddress,
                        (ListenAddress(settings.listen.peersAdvertise) ?? address).isLoopback
                            == true
                    else { return true }
                    return !settings.gossip.seeds.contains { $0.isLoopback == false }
                }),
        ]
    }

    private static var discovery: [Rule] {
        [
            Rule(
                keys: ["gossip.discover", "gossip.seeds"],
                demand: "gossip.discover requires gossip.seeds",
                hint: "List the servers that bootstrap the cluster in gossip.seeds.",
                holds: { $0.gossip.discover.isEmpty || !$0.gossip.seeds.isEmpty }),
            Rule(
                keys: ["gossip.discover", "gossip.bind", "gossip.advertise"],
                demand: "remote servers cannot reach this server at a loopback address",
                hint: "Set gossip.bind or gossip.advertise to a non-loopback address.",
                holds: { settings in
                    settings.gossip.advertised?.isLoopback != true
                        || GossipAddress.parse(settings.gossip.discover)?.isLoopback != false
                }),
        ]
    }

    /// A fault for each rule that does not hold.
    static func broken(in loaded: LoadedSettings) -> [Fault] {
        let all =
            rules + namedKafka(in: loaded) + issuers(in: loaded.settings)
            + remote(in: loaded.settings) + sources(in: loaded.settings)
        return all.filter { !$0.holds(loaded.settings) }.map { rule in
            let values = rule.keys.compactMap { key in
                loaded.entries.first { $0.key == key }
                    .map { "\($0.key) is \($0.value) (\($0.source))" }
            }
            return Fault(
                rule.code, "\(rule.demand); \(values.joined(separator: ", "))", hint: rule.hint)
        }
    }
}
