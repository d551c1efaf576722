// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import Callers
internal import ClusterCore
internal import Logging
internal import Synchronization

/// The access rules, users and refused keys that act on this server.
///
/// The control thread passes it each state; any thread may call.
final class AccessDirectory: Sendable {
    /// The inputs of the rules.
    private struct Sources {
        var cluster = ClusterState()
        /// Rules from a file that decide in place of the cluster's.
        var own: (rules: [AccessRule], file: String, hash: [UInt8])?
        /// The number of changes of those so far.
        var ownChangeCount: UInt64 = 0
        /// The version of the rules that were published last.
        var version: UInt64?
        /// The keys of the server's connections; `nil` without TLS.
        var keys: ConnectionKeys?
    }

    /// Counts what clients use of their quotas.
    let usage: ClientUsage
    /// Verifies tokens; `nil` without issuers.
    let tokens = Mutex<(any TokenVerifier)?>(nil)
    private let settings: BrokerSettings
    private let logger: Logger
    /// Held while rules are compiled, which requests do not wait for.
    private let sources = Mutex(Sources())
    private let published = Mutex((rules: AccessRules.off, state: ClusterState().access))

    init(_ settings: BrokerSettings, usage: ClientUsage, logger: Logger) {
        self.settings = settings
        self.usage = usage
        self.logger = logger
    }

    /// The newest access rules.
    var rules: AccessRules { published.withLock { $0.rules } }

    /// The users, quotas and refused keys, and the rules that the cluster keeps.
    var state: AccessState { published.withLock { $0.state } }

    /// SHA-256 of the files with this server's own access rules; empty without them.
    var ruleFiles: [UInt8] { sources.withLock { $0.own?.hash ?? [] } }

    /// SHA-256 of the public key in the server's certificate; `nil` without TLS.
    var ownKey: [UInt8]? { sources.withLock { $0.keys }?.own() }

    /// The prefixes of the users that tokens can name.
    var tokenPrefixes: [String] { settings.tokenPrefixes }

    /// Whether a caller has proven its name, or need not.
    func knows(_ caller: Caller) -> Bool {
        caller.principal.proof != .nothing || rules.mode != .enforce
    }

    /// Reviews rules with the settings and users of this server.
    ///
    /// - Parameter topics: The topics that warnings may name.
    func review(topics: [String] = []) -> RuleReview {
        var review = RuleReview(
            usesDistinguishedNames: settings.usesDistinguishedNames,
            administrators: settings.administrators, users: state.users.map(\.name), topics: topics)
        review.tokenPrefixes = settings.tokenPrefixes
        review.groupPrefixes = settings.groupPrefixes
        review.optionalGroupPrefixes = settings.optionalGroupPrefixes
        return review
    }

    // MARK: Changes

    func follow(_ cluster: ClusterState) { update { $0.cluster = cluster } }

    func setRules(_ rules: [AccessRule], from file: String, hash: [UInt8]) {
        update { sources in
            sources.own = (rules, file, hash)
            sources.ownChangeCount += 1
        }
    }

    func setKeys(_ keys: ConnectionKeys) {
        sources.withLock { sources in
            sources.keys = keys
            keys.refuse(sources.cluster.access.refusedKeys.map(\.fingerprint))
        }
    }

    /// Publishes access rules for all requests that begin afterwards.
    func publish(_ rules: AccessRules) { published.withLock { $0.rules = rules } }

    /// Compiles and publishes the rules, if a change concerns them.
    private func update(_ change: (inout Sources) -> Void) {
        sources.withLock { sources in
            change(&sources)
            let (access, own) = (sources.cluster.access, sources.own)
            published.withLock { $0.state = access }
            // Each change of either source gives another sum.
            let version = access.version &+ sources.ownChangeCount
            guard version != sources.version else { return }
            sources.version = version
            sources.keys?.refuse(access.refusedKeys.map(\.fingerprint))
            let previous = rules
            let rules = AccessRules(
                own?.rules ?? access.rules, mode: own == nil ? access.mode : .enforce,
                version: version, administrators: settings.administrators, from: own?.file)
            publish(rules)
            usage.set(access.quotas)
            warnOfDenyRules(in: rules.rules, since: previous.rules, of: sources.cluster)
        }
    }

    /// Logs the problems of DENY rules that are new to this server.
    ///
    /// Both lists are sorted.
    private func warnOfDenyRules(
        in rules: [AccessRule], since previous: [AccessRule], of cluster: ClusterState
    ) {
        let added = rules.filter { rule in
            guard rule.effect == .deny else { return false }
            let index = previous.partitionPoint { $0 < rule }
            return index == previous.count || previous[index] != rule
        }
        guard !added.isEmpty else { return }
        for warning in review(topics: cluster.topics.map(\.name)).warnings(for: added) {
            logger.warning("a DENY rule may have no effect", metadata: ["problem": "\(warning)"])
        }
    }

    /// Warns if `auth.admins` suggests a protection that the stored mode does not give.
    func warnIfRulesAreNotEnforced() {
        let mode = rules.mode
        guard mode != .enforce, settings.administrators != Administrators.none else { return }
        logger.warning(
            "auth.admins is set, but the access rules are not enforced: every client has full access",
            metadata: ["mode": "\(mode.word)", "hint": "Run cordwood acl mode enforce."])
    }
}
