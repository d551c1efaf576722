// SPDX-License-Identifier: Apache-2.0

public import AccessCore
internal import ClusterCore
public import Faults
internal import Logging

// Changes of access that operators ask for. Any server takes them and passes them to the controller.
// When a call returns, this server follows the change; the others do within moments.
extension Broker {
    /// The most rules in one event, which stays below 3 MiB.
    private static let rulesAtOnce = 1000
    /// The most filters of one call, and the most rules that they may select together.
    private static let filtersMax = 1000
    private static let selectedMax = 100_000

    /// Adds access rules; those that exist already are no error.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for a rule that could never apply, and if the
    ///   cluster would have too many. Nothing is added then, or the first thousands.
    public func addAccessRules(_ rules: [AccessRule]) async throws(Fault) {
        try checkRulesAreKept()
        guard rules.count <= AccessState.rulesMax else {
            throw Fault(
                .invalidArgument, "a cluster has at most \(AccessState.rulesMax) access rules")
        }
        let review = ruleReview()
        for rule in rules {
            try rule.check()
            try review.check(rule)
        }
        try await runChange { () throws(Fault) in
            for start in stride(from: 0, to: rules.count, by: Self.rulesAtOnce) {
                let part = Array(rules[start...].prefix(Self.rulesAtOnce))
                try self.change(.access(.addRules(part)))
            }
        }
    }

    /// Removes the access rules that filters select.
    ///
    /// - Returns: The removed rules of each filter. A rule that several filters select is in the
    ///   result of each.
    public func removeAccessRules(_ filters: [RuleFilter]) async throws(Fault) -> [[AccessRule]] {
        try checkRulesAreKept()
        guard filters.count <= Self.filtersMax else {
            throw Fault(.invalidArgument, "a request has at most \(Self.filtersMax) filters")
        }
        return try await runChange { () throws(Fault) in
            try self.catchUp()
            let rules = self.threads.cluster.current.access.rules
            var selected: [[AccessRule]] = []
            var count = 0
            for filter in filters {
                let found = rules.filter(filter.selects)
                count += found.count
                guard count <= Self.selectedMax else {
                    throw Fault(.invalidArgument, "the filters select the same rules too often")
                }
                selected.append(found)
            }
            let removed = rules.filter { rule in filters.contains { $0.selects(rule) } }
            for start in stride(from: 0, to: removed.count, by: Self.rulesAtOnce) {
                let part = Array(removed[start...].prefix(Self.rulesAtOnce))
                try self.change(.access(.removeRules(part)))
            }
            return selected
        }
    }

    /// Throws ``Faults/ErrorCode/invalidArgument`` if rules from a file decide on this server.
    private func checkRulesAreKept() throws(Fault) {
        guard let file = accessRules.file else { return }
        throw Fault(
            .invalidArgument, "the access rules of this server are in \(file)",
            hint: "Change that file: the server reads it again within 10 seconds.")
    }

    /// Sets whether the access rules decide.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` if they would keep the caller from turning them
    ///   off again.
    public func setAccessMode(
        _ mode: AccessRules.Mode, by principal: Principal, from host: String
    ) async throws(Fault) {
        try checkRulesAreKept()
        try await runChange { () throws(Fault) in
            try self.catchUp()
            guard
                mode != .enforce
                    || self.accessRules.permits(.alter, on: .cluster, principal, from: host)
            else {
                throw Fault(
                    .invalidArgument,
                    "no rule allows \(principal.name) to alter the cluster, so the rules could not "
                        + "be turned off again",
                    hint: "First: cordwood acl allow \(principal.name) alter --cluster")
            }
            try self.change(.access(.setMode(mode)))
        }
    }

    /// Gives a server without a cluster its initial access mode; called before its first change.
    public func prepareAccess() async throws(Fault) {
        try await runChange { () throws(Fault) in try self.enforceRulesIfNew() }
        warnIfRulesAreNotEnforced()
    }

    /// Enforces the rules of a new data directory if `auth.admins` is set.
    ///
    /// On the change thread, before any other change, so that no crash leaves a server without rules.
    func enforceRulesIfNew() throws(Fault) {
        guard threads.cluster.current.revision == 0, settings.administrators != Administrators.none
        else { return }
        try change(.access(.setMode(.enforce)))
    }

    /// Warns if `auth.admins` suggests a protection that the stored mode does not give.
    func warnIfRulesAreNotEnforced() {
        let mode = accessRules.mode
        guard mode != .enforce, settings.administrators != Administrators.none else { return }
        logger.warning(
            "auth.admins is set, but the access rules are not enforced: every client has full access",
            metadata: ["mode": "\(mode.word)", "hint": "Run cordwood acl mode enforce."])
    }

    /// Sets the password of a user, who is created if needed.
    ///
    /// - Parameter credentials: One for each mechanism; those for other mechanisms stay.
    public func setCredentials(
        _ credentials: [ScramCredential], ofUser name: String
    ) async throws(Fault) {
        try UserName.check(name)
        try AccessState.check(credentials)
        var random = SystemRandomNumberGenerator()
        let secret = (0..<AccessState.secretSize).map { _ in
            UInt8.random(in: 0...255, using: &random)
        }
        _ = try await runChange { () throws(Fault) in
            try self.change(
                .access(.setCredentials(user: name, credentials, secret: secret)))
        }
    }

    /// Removes a user's password for a mechanism, or the user.
    ///
    /// - Throws: ``Faults/ErrorCode/userNotFound``.
    public func removeCredentials(
        ofUser name: String, _ mechanism: ScramMechanism? = nil
    ) async throws(Fault) {
        try UserName.check(name)
        _ = try await runChange { () throws(Fault) in
            try self.change(.access(.removeCredentials(user: name, mechanism)))
        }
    }

    /// Sets quotas, and removes those with the limit 0; all or none.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for a quota that could never apply, and if the
    ///   cluster would have too many.
    public func changeQuotas(_ quotas: [ClientQuota]) async throws(Fault) {
        guard quotas.count <= AccessState.quotasMax else {
            throw Fault(
                .invalidArgument, "a cluster has at most \(AccessState.quotasMax) quotas")
        }
        for quota in quotas where quota.limit > 0 { try quota.check() }
        guard !quotas.isEmpty else { return }
        _ = try await runChange { () throws(Fault) in
            try self.change(.access(.setQuotas(quotas)))
        }
    }

    /// Refuses connections with a key from now on, and closes the open ones.
    ///
    /// - Parameters:
    ///   - fingerprint: SHA-256 of the public key, as its certificate has it: 32 bytes.
    ///   - note: The name in the certificate, for people.
    ///   - caller: The caller of the request; `nil` for the cluster itself.
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for the key of the caller, and for that of a
    ///   server.
    public func refuseKey(
        _ fingerprint: [UInt8], note: String, by caller: Caller? = nil
    ) async throws(Fault) {
        try Self.check(fingerprint)
        guard caller?.key != fingerprint else {
            throw Fault(
                .invalidArgument, "you are connected with this key, and would lock yourself out",
                hint: "Use another certificate, or the socket in a server's data directory.")
        }
        if let server = await survey().servers(withKey: fingerprint).first {
            throw Fault(
                .invalidArgument, "server \(server) uses this key",
                hint: "Give the servers certificates with new keys first.")
        }
        let size = AccessState.RefusedKey.noteSizeMax
        guard note.utf8.count <= size else {
            throw Fault(.invalidArgument, "the note on a key has at most \(size) bytes")
        }
        _ = try await runChange { () throws(Fault) in
            try self.change(.access(.refuseKey(.init(fingerprint: fingerprint, note: note))))
        }
    }

    /// Accepts a key again.
    ///
    /// - Returns: Whether it was refused.
    @discardableResult
    public func acceptKey(_ fingerprint: [UInt8]) async throws(Fault) -> Bool {
        try Self.check(fingerprint)
        return try await runChange { () throws(Fault) in
            try self.catchUp()
            guard self.threads.cluster.current.access.isRefused(fingerprint) else { return false }
            try self.change(.access(.acceptKey(fingerprint)))
            return true
        }
    }

    private static func check(_ fingerprint: [UInt8]) throws(Fault) {
        let size = AccessState.RefusedKey.fingerprintSize
        guard fingerprint.count == size else {
            throw Fault(
                .invalidArgument,
                "the fingerprint of a key has \(size) bytes, not \(fingerprint.count)")
        }
    }
}
