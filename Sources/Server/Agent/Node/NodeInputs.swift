// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import Faults
internal import KafkaClient
internal import Logging

/// The names and files that a node's settings refer to, looked up and read.
///
/// A start and ``StartCheck`` both use this, so they find the same faults. It changes nothing.
struct NodeInputs: Sendable {
    let addresses: Result<Addresses, Fault>
    /// `nil` where gossip is turned off.
    let gossip: Result<GossipPlan?, Fault>
    /// The keys of the connections between servers.
    let keys: Result<[[UInt8]], Fault>
    /// `nil` for ports without TLS.
    let tls: Result<TLSContexts?, Fault>
    let collectorHeaders: Result<CollectorHeaders, Fault>
    /// The lines of Casbin's policy that its model ignores.
    let ignoredPolicyLines: Result<[Int], Fault>
    let issuerFiles: Result<Void, Fault>
    /// The sources of mirrors, by name.
    let sources: Result<[String: SourceAccess], Fault>

    /// Blocks.
    init(_ settings: Settings, logger: Logger) {
        addresses = Result { () throws(Fault) in try Addresses(resolving: settings) }
        gossip = Result { () throws(Fault) in try GossipPlan(settings) }
        keys = Result { () throws(Fault) in
            settings.listen.peersAddress == nil ? [] : try GossipKeys.ofPeers(settings.gossip)
        }
        tls = Result { () throws(Fault) in try Self.tls(settings, logger) }
        collectorHeaders = Result { () throws(Fault) in try CollectorHeaders(settings.telemetry) }
        issuerFiles = Result { () throws(Fault) in try settings.tokens.checkFiles() }
        sources = Result { () throws(Fault) in
            var sources: [String: SourceAccess] = [:]
            for source in settings.sources {
                sources[source.name] = try source.access(
                    memoryBytes: settings.bytesPerSource, logger: logger)
            }
            return sources
        }
        ignoredPolicyLines = Result { () throws(Fault) in
            let casbin = settings.casbin
            guard !casbin.policy.isEmpty else { return [] }
            return try casbin.rules(in: casbin.read(), topic: settings.bookTopic).ignoredLines
        }
    }

    /// The faults, each once.
    var faults: [Fault] {
        let results = [
            addresses.map { _ in }, gossip.map { _ in }, keys.map { _ in }, tls.map { _ in },
            collectorHeaders.map { _ in }, ignoredPolicyLines.map { _ in }, issuerFiles,
            sources.map { _ in },
        ]
        return results.reduce(into: []) { faults, result in
            if case .failure(let fault) = result, !faults.contains(fault) { faults.append(fault) }
        }
    }

    /// Throws if the settings do not suit a data directory that belongs to a cluster.
    static func checkMember(_ settings: Settings) throws(Fault) {
        guard settings.listen.peersAddress == nil else { return }
        throw Fault(
            .dataDirectoryUnusable,
            "\(settings.dataDirectory) belongs to a cluster, but this server has no peer address",
            hint: "Set listen.peers.address, or --peers.")
    }

    private static func tls(_ settings: Settings, _ logger: Logger) throws(Fault) -> TLSContexts? {
        let tls = settings.tls
        guard tls.isOn || settings.namedKafkaPorts.contains(where: { $0.tlsMode != .off }) else {
            return nil
        }
        let contexts = try TLSContexts(
            tls.files,
            for: .server(asking: tls.clients(of: .grpc), ofKafka: tls.clients(of: .kafka)),
            options: settings.tlsOptions, logger: logger)
        let isForPeers = settings.listen.peersAddress != nil && tls.mode(of: .servers) != .off
        guard !isForPeers || contexts.isForServers && !tls.authorities.isEmpty else {
            throw Fault(
                .certificateUnusable,
                tls.authorities.isEmpty
                    ? "tls.ca is required: the servers of a cluster verify each other's certificates"
                    : "\(tls.certificate) has no name, or is not a server certificate")
        }
        return contexts
    }
}
