// SPDX-License-Identifier: Apache-2.0

public import AccessCore
internal import Bytes
public import ClusterCore
public import Faults
internal import Logging
internal import Synchronization

// The access rules, users and refused keys, as far as this server has applied the cluster's changes.
extension Broker {
    /// The newest access rules.
    public var accessRules: AccessRules { publishedRules.withLock { $0 } }

    /// Whether a caller has proven its name, or need not.
    func knows(_ caller: Caller) -> Bool {
        caller.principal.proof != .nothing || accessRules.mode != .enforce
    }

    /// Publishes access rules for all requests that begin afterwards.
    package func publish(_ rules: AccessRules) { publishedRules.withLock { $0 = rules } }

    /// Compiles and publishes the newest rules, unless that has been done.
    ///
    /// On the control thread.
    func publishRules() {
        let (access, own) = (metadata.log.state.access, metadata.ownRules)
        // Each change of either source gives another sum.
        let version = access.version &+ (own?.changeCount ?? 0)
        guard version != metadata.rulesVersion else { return }
        metadata.rulesVersion = version
        refuseKeys()
        let previous = accessRules
        let rules = AccessRules(
            own?.rules ?? access.rules, mode: own == nil ? access.mode : .enforce,
            version: version, administrators: settings.administrators, from: own?.file)
        publish(rules)
        usage.set(access.quotas)
        warnOfDenyRules(in: rules.rules, since: previous.rules)
    }

    /// Logs the problems of DENY rules that are new to this server.
    ///
    /// Both lists are sorted.
    private func warnOfDenyRules(in rules: [AccessRule], since previous: [AccessRule]) {
        let added = rules.filter { rule in
            guard rule.effect == .deny else { return false }
            let place = previous.partitionPoint { $0 < rule }
            return place == previous.count || previous[place] != rule
        }
        guard !added.isEmpty else { return }
        let review = ruleReview(topics: threads.cluster.current.topics.map(\.name))
        for warning in review.warnings(for: added) {
            logger.warning("a DENY rule may have no effect", metadata: ["problem": "\(warning)"])
        }
    }

    /// Reviews rules with the settings and users of this server.
    ///
    /// - Parameter topics: The topics that warnings may name.
    public func ruleReview(topics: [String] = []) -> RuleReview {
        RuleReview(
            usesDistinguishedNames: settings.usesDistinguishedNames,
            administrators: settings.administrators, users: access.users.map(\.name),
            topics: topics)
    }

    /// Whether there is a user with a password and this name.
    func hasUser(_ name: String) -> Bool { access.user(name) != nil }

    /// Has rules from a file decide on this server, in place of those that the cluster keeps.
    ///
    /// - Parameter hash: SHA-256 of the file and those that belong to it, which servers compare.
    public func setRules(
        _ rules: [AccessRule], from file: String, hash: [UInt8] = []
    ) throws(Fault) {
        try control.wait { () throws(Fault) in
            let count = self.metadata.ownRules?.changeCount ?? 0
            self.metadata.ownRules = OwnRules(rules: rules, file: file, changeCount: count + 1)
            self.publishRules()
        }
        ruleFiles.withLock { $0 = hash }
    }

    /// The keys with which a user's password is checked; `nil` for a user without a password for
    /// the mechanism.
    public func credential(
        of user: String, _ mechanism: ScramMechanism
    ) -> ScramCredential? {
        access.user(user)?.credentials.first { $0.mechanism == mechanism }
    }

    /// The secret from which the salts of users that do not exist are made, the same on all servers;
    /// empty before the first user.
    public var decoySecret: [UInt8] { access.decoySecret }

    /// The users with a password, sorted by name, and the credentials of each.
    public var users: [(name: String, credentials: [ScramCredential])] {
        access.users.map { ($0.name, $0.credentials) }
    }

    /// The quotas of clients, sorted.
    public var quotas: [ClientQuota] { access.quotas }

    // MARK: Refused keys

    /// The fingerprints of the refused keys, sorted, and the note on each.
    public var refusedKeys: [(fingerprint: [UInt8], note: String)] {
        access.refusedKeys.map { ($0.fingerprint, $0.note) }
    }

    /// Has the server's connections refuse the keys that the cluster refuses, now and after each
    /// change.
    public func setConnectionKeys(_ connections: ConnectionKeys) {
        keys.withLock { $0 = connections }
        refuseKeys()
    }

    private func refuseKeys() {
        // Under the lock, so that the newest state is the last one set.
        keys.withLock { $0?.refuse(access.refusedKeys.map(\.fingerprint)) }
    }

    /// Records that a connection was closed because its key is refused.
    ///
    /// - Parameters:
    ///   - fingerprint: SHA-256 of the public key.
    ///   - caller: The owner of the certificate.
    public func noteRefusal(ofKey fingerprint: [UInt8], by caller: Caller) {
        let note = refusedKeys.first { $0.fingerprint == fingerprint }?.note ?? ""
        clients.noteRefusal(of: caller, because: "the key of its certificate is refused")
        audit.noteRefusal(
            ofKey: fingerprint, note,
            by: RequestScope(of: caller, request: "Handshake", trace: nil, at: self))
    }

    private var access: AccessState { threads.cluster.current.access }
}

/// Access rules of one server.
struct OwnRules {
    var rules: [AccessRule]
    /// The file that they come from.
    var file: String
    /// The number of changes so far.
    var changeCount: UInt64
}
