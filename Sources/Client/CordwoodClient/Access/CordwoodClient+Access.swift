// SPDX-License-Identifier: Apache-2.0

public import AccessCore
internal import Faults
internal import LogAPI

/// Access rules and users. Any server answers; a change is in force there when the call returns, and
/// on the others within moments.
extension CordwoodClient {
    /// Lists access rules, and whether they decide.
    public func listAccessRules(
        _ filter: RuleFilter = RuleFilter()
    ) async throws(CordwoodError) -> (rules: [AccessRule], mode: AccessRules.Mode) {
        let (rules, mode, _) = try await reviewAccessRules(filter)
        return (rules, mode)
    }

    /// Lists access rules like ``listAccessRules(_:)``, with the server's warnings about them, such as
    /// a DENY rule that never matches.
    public func reviewAccessRules(
        _ filter: RuleFilter = RuleFilter()
    ) async throws(CordwoodError) -> (
        rules: [AccessRule], mode: AccessRules.Mode, warnings: [String]
    ) {
        var request = Cordwood_V1_ListAccessRulesRequest()
        request.filter = .init(filter)
        let answer = try await read(request)
        return (try answer.rules.map(Self.rule), try Self.mode(answer.mode), answer.warnings)
    }

    /// Adds access rules; those that exist already are no error.
    ///
    /// - Throws: ``CordwoodError/Code/invalidArgument`` for a DENY rule that would never match.
    public func addAccessRules(_ rules: [AccessRule]) async throws(CordwoodError) {
        var request = Cordwood_V1_AddAccessRulesRequest()
        request.rules = rules.map(Cordwood_V1_AccessRule.init)
        try await call(request)
    }

    /// Removes the access rules that a filter selects, and returns them.
    public func removeAccessRules(
        _ filter: RuleFilter
    ) async throws(CordwoodError) -> [AccessRule] {
        var request = Cordwood_V1_RemoveAccessRulesRequest()
        request.filter = .init(filter)
        let answer = try await call(request)
        return try answer.rules.map(Self.rule)
    }

    /// Returns what the access rules say about a request, in any mode.
    ///
    /// - Parameters:
    ///   - principal: The name of a user or of a certificate.
    ///   - host: The IP address of the caller; empty if it is not known.
    /// - Returns: The answer, the rule that decides if there is one, and the mode.
    public func checkAccess(
        of principal: String, _ operation: Operation, on resource: Resource, from host: String = ""
    ) async throws(CordwoodError) -> (
        isAllowed: Bool, rule: AccessRule?, mode: AccessRules.Mode
    ) {
        let answer = try await explainAccess(of: principal, operation, on: resource, from: host)
        return (answer.isAllowed, answer.rule, answer.mode)
    }

    /// Answers like ``checkAccess(of:_:on:from:)``, with the reasons why a real request may get another
    /// answer, such as an entry in `auth.admins`.
    public func explainAccess(
        of principal: String, _ operation: Operation, on resource: Resource, from host: String = ""
    ) async throws(CordwoodError) -> (
        isAllowed: Bool, rule: AccessRule?, mode: AccessRules.Mode, warnings: [String]
    ) {
        var request = Cordwood_V1_CheckAccessRequest()
        request.principal = principal
        request.operation = operation.kafkaName
        request.resourceType = resource.kind.kafkaName
        request.name = resource.name
        request.host = host
        let answer = try await read(request)
        return (
            answer.allowed, answer.hasRule ? try Self.rule(answer.rule) : nil,
            try Self.mode(answer.mode), answer.warnings
        )
    }

    /// Sets whether the access rules decide.
    ///
    /// - Throws: ``CordwoodError/Code/invalidArgument`` if the caller could not take it back.
    public func setAccessMode(_ mode: AccessRules.Mode) async throws(CordwoodError) {
        var request = Cordwood_V1_SetAccessModeRequest()
        request.mode = mode.word
        try await call(request)
    }

    /// Returns the name and the groups that a server knows this client by.
    package func describeCaller() async throws(CordwoodError) -> Principal {
        let answer = try await read(Cordwood_V1_DescribeCallerRequest())
        let proof = Principal.Proof.allCases.first { "\($0)" == answer.proof }
        var principal = Principal(name: answer.principal, proof: proof ?? .nothing)
        principal.groups = answer.groups
        return principal
    }

    /// Lists the users with a password, sorted by name, and the mechanisms of each.
    public func listUsers() async throws(CordwoodError) -> [(name: String, mechanisms: [String])] {
        let answer = try await read(Cordwood_V1_ListUsersRequest())
        return answer.users.map { ($0.name, $0.mechanisms) }
    }

    /// Sets the password of a user, who is created if needed.
    ///
    /// - Parameter credentials: One for each mechanism. The password cannot be computed from them.
    public func setCredentials(
        _ credentials: [ScramCredential], ofUser name: String
    ) async throws(CordwoodError) {
        var request = Cordwood_V1_SetUserCredentialsRequest()
        request.user = name
        request.credentials = credentials.map(Cordwood_V1_ScramCredential.init)
        try await call(request)
    }

    /// Removes a user; throws ``CordwoodError/Code/userNotFound`` if there is none.
    public func removeUser(_ name: String) async throws(CordwoodError) {
        var request = Cordwood_V1_RemoveUserRequest()
        request.user = name
        try await call(request)
    }

    /// Lists the quotas of clients, sorted by user, client id and address.
    public func listQuotas() async throws(CordwoodError) -> [ClientQuota] {
        let answer = try await read(Cordwood_V1_ListQuotasRequest())
        do throws(Fault) {
            return try answer.quotas.map { quota throws(Fault) in try quota.quota() }
        } catch {
            // A newer server may have quotas that this client does not know.
            throw CordwoodError(.unexpectedAnswer, error.message)
        }
    }

    /// Sets quotas of clients, and removes those with the limit 0; all or none.
    public func setQuotas(_ quotas: [ClientQuota]) async throws(CordwoodError) {
        var request = Cordwood_V1_SetQuotasRequest()
        request.quotas = quotas.map(Cordwood_V1_Quota.init)
        try await call(request)
    }

    private static func rule(
        _ message: Cordwood_V1_AccessRule
    ) throws(CordwoodError) -> AccessRule {
        do throws(Fault) {
            return try message.rule()
        } catch {
            // A newer server may have operations that this client does not know.
            throw CordwoodError(.unexpectedAnswer, error.message)
        }
    }

    private static func mode(_ word: String) throws(CordwoodError) -> AccessRules.Mode {
        guard let mode = AccessRules.Mode(word: word) else {
            throw CordwoodError(.unexpectedAnswer, "unknown ACL mode '\(word)'")
        }
        return mode
    }
}
