// SPDX-License-Identifier: Apache-2.0

public import AccessCore
internal import Bytes
public import Callers
public import ClusterCore
internal import ControlCore
public import Faults
internal import Logging

/// Changes access rules, users, quotas and refused keys; any server takes these requests.
///
/// When a call returns, the change acts on this server and on all others that respond within a second.
public struct AccessAdmin: Sendable {
    let control: ControlPlane
    let access: AccessDirectory
    let reporter: ServerReporter
    let logger: Logger

    /// The most rules in one event, which stays below 3 MiB.
    private static let rulesAtOnce = 1000
    /// The most filters of one call, and the most rules that they may select together.
    private static let filtersMax = 1000
    private static let selectedMax = 100_000

    /// The newest access rules.
    public var accessRules: AccessRules { access.rules }

    /// The users with a password, sorted by name, and the credentials of each.
    public var users: [(name: String, credentials: [ScramCredential])] {
        access.state.users.map { ($0.name, $0.credentials) }
    }

    /// The quotas of clients, sorted.
    public var quotas: [ClientQuota] { access.state.quotas }

    /// The fingerprints of the refused keys, sorted, and the note on each.
    public var refusedKeys: [(fingerprint: [UInt8], note: String)] {
        access.state.refusedKeys.map { ($0.fingerprint, $0.note) }
    }

    /// Reviews rules with the settings and users of this server.
    ///
    /// - Parameter topics: The topics that warnings may name.
    public func ruleReview(topics: [String] = []) -> RuleReview { access.review(topics: topics) }

    /// Has the changes committed that follow from the present state of access.
    ///
    /// - Parameter decide: Returns the changes, and a result for the caller.
    private func change<Value: Sendable>(
        _ decide: @escaping @Sendable (AccessState) throws(Fault) -> ([AccessChange], Value)
    ) async throws(Fault) -> Value {
        let value: Value = try await control.request { $0.access.change(decide, then: $1) }
        await control.awaitEffect()
        return value
    }

    private func commit(_ changes: [AccessChange]) async throws(Fault) {
        try await change { _ in (changes, ()) }
    }

    private static func parts(of rules: [AccessRule]) -> [[AccessRule]] {
        stride(from: 0, to: rules.count, by: rulesAtOnce).map {
            Array(rules[$0...].prefix(rulesAtOnce))
        }
    }

    /// Adds access rules; those that exist already are no error.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for a rule that could never apply, and if the
    ///   cluster would have too many. Nothing is added then, or the first thousands.
    public func addAccessRules(_ rules: [AccessRule]) async throws(Fault) {
        try checkNewRules(rules)
        try await commit(Self.parts(of: rules).map { .addRules($0) })
    }

    /// Throws ``Faults/ErrorCode/invalidArgument`` for rules that this server would not add.
    package func checkNewRules(_ rules: [AccessRule]) throws(Fault) {
        try checkRulesAreKept()
        guard rules.count <= AccessState.rulesMax else {
            throw Fault(
                .invalidArgument, "a cluster can have at most \(AccessState.rulesMax) access rules")
        }
        let review = ruleReview()
        for rule in rules {
            try rule.check()
            try review.check(rule)
        }
    }

    /// Removes the access rules that filters select.
    ///
    /// - Returns: The removed rules of each filter. A rule that several filters select is in the
    ///   result of each.
    public func removeAccessRules(_ filters: [RuleFilter]) async throws(Fault) -> [[AccessRule]] {
        try checkRulesAreKept()
        guard filters.count <= Self.filtersMax else {
            throw Fault(.invalidArgument, "a request can have at most \(Self.filtersMax) filters")
        }
        return try await change { state throws(Fault) in
            let rules = state.rules
            var selected: [[AccessRule]] = []
            var count = 0
            for filter in filters {
                let found = rules.filter(filter.selects)
                count += found.count
                guard count <= Self.selectedMax else {
                    throw Fault(.invalidArgument, "the filters produce too many duplicate matches")
                }
                selected.append(found)
            }
            let removed = rules.filter { rule in filters.contains { $0.selects(rule) } }
            return (Self.parts(of: removed).map { .removeRules($0) }, selected)
        }
    }

    /// Throws ``Faults/ErrorCode/invalidArgument`` if rules from a file decide on this server.
    private func checkRulesAreKept() throws(Fault) {
        guard let file = accessRules.file else { return }
        throw Fault(
            .invalidArgument, "the access rules of this server are in \(file)",
            hint: "Edit that file: the server reloads it within 10 seconds.")
    }

    /// Sets whether the access rules decide.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` if they would keep the caller from turning them
    ///   off again.
    public func setAccessMode(
        _ mode: AccessRules.Mode, by principal: Principal, from host: String
    ) async throws(Fault) {
        try checkRulesAreKept()
        try await change { _ throws(Fault) in
            guard
                mode != .enforce
                    || self.accessRules.permits(.alter, on: .cluster, principal, from: host)
            else {
                throw Fault(
                    .invalidArgument,
                    "no rule allows \(principal.name) to alter the cluster, so the rules could not "
                        + "be turned off again",
                    hint:
                        "First: cordwood acl allow \(ShellWord.quoted(principal.name)) alter --cluster"
                )
            }
            return ([.setMode(mode)], ())
        }
    }

    /// Sets the password of a user, who is created if needed.
    ///
    /// - Parameter credentials: One for each mechanism; those for other mechanisms stay.
    public func setCredentials(
        _ credentials: [ScramCredential], ofUser name: String
    ) async throws(Fault) {
        try UserName.check(name)
        try AccessState.check(credentials)
        let prefix = access.tokenPrefixes.first { !$0.isEmpty && name.utf8.starts(with: $0.utf8) }
        if let prefix, access.state.user(name) == nil {
            throw Fault(.invalidArgument, "names that begin with \(prefix) are reserved for tokens")
        }
        var random = SystemRandomNumberGenerator()
        let secret = (0..<AccessState.secretSize).map { _ in
            UInt8.random(in: 0...255, using: &random)
        }
        try await commit([.setCredentials(user: name, credentials, secret: secret)])
    }

    /// Removes a user's password for a mechanism, or the user.
    ///
    /// - Throws: ``Faults/ErrorCode/userNotFound``.
    public func removeCredentials(
        ofUser name: String, _ mechanism: ScramMechanism? = nil
    ) async throws(Fault) {
        try UserName.check(name)
        try await commit([.removeCredentials(user: name, mechanism)])
    }

    /// Sets quotas, and removes those with the limit 0; all or none.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for a quota that could never apply, and if the
    ///   cluster would have too many.
    public func changeQuotas(_ quotas: [ClientQuota]) async throws(Fault) {
        guard quotas.count <= AccessState.quotasMax else {
            throw Fault(
                .invalidArgument, "a cluster can have at most \(AccessState.quotasMax) quotas")
        }
        for quota in quotas where quota.limit > 0 {
            try quota.check()
            if let user = quota.subject.user, Principal.namesGroup(user),
                !access.tokenPrefixes.isEmpty, access.state.user(user) == nil
            {
                throw Fault(.invalidArgument, "a quota applies to a user, not to a group")
            }
        }
        guard !quotas.isEmpty else { return }
        try await commit([.setQuotas(quotas)])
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
        // Unstructured: a cancelled survey would have no reports. This server's own may be late.
        let survey = await Task { await reporter.survey() }.value
        let own = access.ownKey == fingerprint ? survey.asker : nil
        if let server = survey.servers(withKey: fingerprint).first ?? own {
            throw Fault(
                .invalidArgument, "server \(server) uses this key",
                hint: "Give the servers certificates with new keys first.")
        }
        let size = AccessState.RefusedKey.noteSizeMax
        guard note.utf8.count <= size else {
            throw Fault(.invalidArgument, "the note on a key can have at most \(size) bytes")
        }
        try await commit([.refuseKey(.init(fingerprint: fingerprint, note: note))])
    }

    /// Refuses the key of a removed server, unless another one may use it.
    ///
    /// It may come back with an empty data directory, and ask to be admitted. Takes some seconds,
    /// in which the server learns of its removal.
    ///
    /// - Parameter survey: The reports from before the removal.
    /// - Returns: `nil` without TLS.
    public func refuseKey(
        ofRemoved number: UInt32, in survey: ClusterSurvey
    ) async -> Broker.RemovedKey? {
        guard access.ownKey != nil else { return nil }
        guard let key = survey.answers[number]?.report.key, !key.isEmpty else { return .unknown }
        guard survey.servers(withKey: key) == [number] else { return .shared }
        // A silent server may have the key as well. A server that has removed itself is cut off, and
        // can change nothing.
        let areAllKnown = survey.cluster.servers.allSatisfy {
            survey.answers[$0.number]?.report.key.isEmpty == false
        }
        guard areAllKnown, number != survey.asker else { return .unknown }
        // A cancelled call refuses the key at once.
        try? await Task.sleep(for: .milliseconds(ClusterJoiner.removalGracePeriod))
        let name = survey.cluster.server(number)?.name ?? ""
        // Unstructured: a cancelled call waits for the outcome too.
        return await Task { await refuseKey(key, ofRemoved: number, named: name) }.value
    }

    private func refuseKey(
        _ key: [UInt8], ofRemoved number: UInt32, named name: String
    ) async -> Broker.RemovedKey {
        do throws(Fault) {
            try await refuseKey(key, note: "server \(number) \(name), removed")
            return .refused
        } catch {
            logger.warning(
                "cannot add a removed server's key to the refused keys",
                metadata: ["server": .stringConvertible(number), "error": "\(error)"])
            return .unknown
        }
    }

    /// Accepts a key again.
    ///
    /// - Returns: Whether it was refused.
    @discardableResult
    public func acceptKey(_ fingerprint: [UInt8]) async throws(Fault) -> Bool {
        try Self.check(fingerprint)
        return try await change { state in
            state.isRefused(fingerprint) ? ([.acceptKey(fingerprint)], true) : ([], false)
        }
    }

    private static func check(_ fingerprint: [UInt8]) throws(Fault) {
        let size = AccessState.RefusedKey.fingerprintSize
        guard fingerprint.count == size else {
            throw Fault(
                .invalidArgument,
                "a key fingerprint must have \(size) bytes, not \(fingerprint.count)")
        }
    }
}
