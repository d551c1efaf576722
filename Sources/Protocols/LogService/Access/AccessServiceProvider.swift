// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf

/// cordwood.v1.AccessService: shows and changes who may do what.
struct AccessServiceProvider: Cordwood_V1_AccessService.ServiceProtocol {
    private let serviceContext: ServiceContext

    init(_ serviceContext: ServiceContext) { self.serviceContext = serviceContext }

    /// Returns the administration of access, for an operation on the cluster.
    private func admin(
        for operation: Operation, _ metadata: Metadata, _ context: ServerContext
    ) throws(Fault) -> AccessAdmin {
        try serviceContext.scope(of: metadata, context).accessAdmin(for: operation)
    }

    /// Authorizes a change of the cluster, which the audit records.
    ///
    /// A caller without the right is refused even if the request is malformed.
    private func authorize<Value>(
        _ operation: Operation, in scope: RequestScope, _ change: (Value) -> AuditChange,
        parse: () throws(Fault) -> Value
    ) throws(Fault) -> (AccessAdmin, Value) {
        let parsed = Result(catching: parse)
        var scope = scope
        if case .success(let value) = parsed { scope = scope.recording(change(value)) }
        return (try scope.accessAdmin(for: operation), try parsed.get())
    }

    // MARK: Rules

    private static func message(_ rule: AccessRule) -> Cordwood_V1_AccessRule {
        var message = Cordwood_V1_AccessRule(rule)
        message.principal = rule.principalText
        return message
    }

    private static func rules(
        _ messages: [Cordwood_V1_AccessRule], in scope: RequestScope
    ) throws(Fault) -> [AccessRule] {
        try messages.map { message throws(Fault) in
            var rule = try message.rule()
            rule.isForGroup = Principal.namesGroup(rule.principal)
            rule.principal = scope.principalName(rule.principal)
            return rule
        }
    }

    func listAccessRules(
        request: ServerRequest<Cordwood_V1_ListAccessRulesRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListAccessRulesResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let admin = try scope.accessAdmin(for: .describe)
            let filter = try request.message.filter.filter()
            // Rules may be stored with either spelling of a user.
            var plain = filter
            var typed = filter
            plain.principal = filter.principal.map(scope.principalName)
            plain.isForGroup = Principal.namesGroup(filter.principal ?? "")
            typed.principal = plain.principal.map { Principal.typePrefix + $0 }
            let rules = admin.accessRules
            let selected = rules.rules.filter { plain.selects($0) || typed.selects($0) }
            return .with {
                $0.rules = selected.map(Self.message)
                $0.mode = rules.mode.word
                $0.warnings = admin.ruleReview(topics: scope.topics.map(\.name))
                    .warnings(for: selected)
            }
        }
    }

    func addAccessRules(
        request: ServerRequest<Cordwood_V1_AddAccessRulesRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_AddAccessRulesResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let (admin, rules) = try authorize(.alter, in: scope, AuditChange.addRules) {
                () throws(Fault) -> [AccessRule] in
                try Self.rules(request.message.rules, in: scope)
            }
            try await admin.addAccessRules(rules)
            let review = admin.ruleReview(topics: scope.topics.map(\.name))
            return .with { $0.warnings = review.warnings(for: rules) }
        }
    }

    func previewAccessRules(
        request: ServerRequest<Cordwood_V1_PreviewAccessRulesRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_PreviewAccessRulesResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let change = { (rules: [AccessRule]) in AuditChange.addRules(rules).dryRun(true) }
            let (admin, rules) = try authorize(.alter, in: scope, change) {
                () throws(Fault) -> [AccessRule] in
                try Self.rules(request.message.rules, in: scope)
            }
            try admin.checkNewRules(rules)
            let review = admin.ruleReview(topics: scope.topics.map(\.name))
            return .with { $0.warnings = review.warnings(for: rules) }
        }
    }

    func removeAccessRules(
        request: ServerRequest<Cordwood_V1_RemoveAccessRulesRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_RemoveAccessRulesResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let (admin, filters) = try authorize(.alter, in: scope, AuditChange.removeRules) {
                () throws(Fault) -> [RuleFilter] in [try request.message.filter.filter()]
            }
            // Rules that are stored for `User:alice` can be removed without those for `alice`.
            var filter = filters[0]
            filter.isForGroup = Principal.namesGroup(filter.principal ?? "")
            if !admin.accessRules.rules.contains(where: filter.selects) {
                filter.principal = filter.principal.map(scope.principalName)
            }
            let removed = Array(try await admin.removeAccessRules([filter]).joined())
            scope.recordResult(.removedRules(removed))
            return .with { $0.rules = removed.map(Self.message) }
        }
    }

    func checkAccess(
        request: ServerRequest<Cordwood_V1_CheckAccessRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_CheckAccessResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let admin = try scope.accessAdmin(for: .describe)
            let request = request.message
            let operation = try word(request.operation, "operation", Operation.init(kafkaName:))
            let kind = try word(
                request.resourceType, "resource type", ResourceKind.init(kafkaName:))
            let rules = admin.accessRules
            let name = scope.principalName(request.principal)
            // Administrators are named with a proof, so a name alone is none.
            var principal = Principal(name: name, proof: .nothing)
            var warnings: [String]
            if let group = request.principal.removingBytes(prefix: Principal.groupPrefix) {
                principal.name = ""
                principal.groups = [group]
                warnings = admin.ruleReview().warnings(forCheckOfGroup: group, from: request.host)
            } else {
                warnings = admin.ruleReview().warnings(forCheckOf: name, from: request.host)
                if rules.hasGroups {
                    warnings.append("the groups of a token count too; check each as Group:NAME")
                }
            }
            let decision = rules.decision(
                operation, on: kind == .cluster ? .cluster : Resource(kind, request.name),
                principal, from: request.host)
            return .with {
                $0.allowed = decision.isAllowed
                if case .rule(let rule) = decision.reason { $0.rule = Self.message(rule) }
                $0.mode = rules.mode.word
                $0.warnings = warnings
            }
        }
    }

    func setAccessMode(
        request: ServerRequest<Cordwood_V1_SetAccessModeRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_SetAccessModeResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
                .recording(AuditChange("set access mode \(request.message.mode)"))
            let admin = try scope.accessAdmin(for: .alter)
            let mode = try word(request.message.mode, "mode", AccessRules.Mode.init(word:))
            let wasOff = admin.accessRules.mode == .off
            try await admin.setAccessMode(
                mode, by: scope.caller.principal, from: scope.caller.host)
            // There is no audit while the rules are off, and this act begins it.
            if wasOff { _ = scope.allows(.alter, on: .cluster) }
            return .init()
        }
    }

    // MARK: Users

    func describeCaller(
        request: ServerRequest<Cordwood_V1_DescribeCallerRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DescribeCallerResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            try scope.requirePrincipal()
            return .with {
                $0.principal = scope.caller.principal.name
                $0.proof = "\(scope.caller.principal.proof)"
                $0.groups = scope.caller.principal.groups
                $0.host = scope.caller.host
                $0.isAdministrator = scope.isAdministrator
            }
        }
    }

    func listUsers(
        request: ServerRequest<Cordwood_V1_ListUsersRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListUsersResponse> {
        try await answer {
            let users = try admin(for: .describe, request.metadata, context).users
            return .with {
                $0.users = users.map { user in
                    .with {
                        $0.name = user.name
                        $0.mechanisms = user.credentials.map(\.mechanism.name)
                    }
                }
            }
        }
    }

    func setUserCredentials(
        request: ServerRequest<Cordwood_V1_SetUserCredentialsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_SetUserCredentialsResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let request = request.message
            let change = { (credentials: [ScramCredential]) in
                AuditChange.setPassword(of: request.user, credentials.map(\.mechanism))
            }
            let (admin, credentials) = try authorize(.alter, in: scope, change) {
                () throws(Fault) -> [ScramCredential] in
                try request.credentials.map { message throws(Fault) in try message.credential() }
            }
            try await admin.setCredentials(credentials, ofUser: request.user)
            return .init()
        }
    }

    func removeUser(
        request: ServerRequest<Cordwood_V1_RemoveUserRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_RemoveUserResponse> {
        try await answer {
            let user = request.message.user
            try await serviceContext.scope(of: request.metadata, context)
                .recording(.removePassword(of: user, nil)).accessAdmin(for: .alter)
                .removeCredentials(ofUser: user)
            return .init()
        }
    }

    // MARK: Quotas

    func listQuotas(
        request: ServerRequest<Cordwood_V1_ListQuotasRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListQuotasResponse> {
        try await answer {
            let admin = try admin(for: .describeConfigs, request.metadata, context)
            return .with { $0.quotas = admin.quotas.map(Cordwood_V1_Quota.init) }
        }
    }

    func setQuotas(
        request: ServerRequest<Cordwood_V1_SetQuotasRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_SetQuotasResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            func named(_ quota: ClientQuota) -> ClientQuota {
                var quota = quota
                quota.subject.user = quota.subject.user.map(scope.principalName)
                return quota
            }
            let change = { (quotas: [ClientQuota]) in AuditChange.setQuotas(quotas.map(named)) }
            let (admin, quotas) = try authorize(.alterConfigs, in: scope, change) {
                () throws(Fault) -> [ClientQuota] in
                try request.message.quotas.map { message throws(Fault) in try message.quota() }
            }
            let stored = Set(admin.quotas.map(\.subject))
            try await admin.changeQuotas(
                quotas.map { quota in
                    // A quota that is stored for `User:alice` must stay removable.
                    quota.limit == 0 && stored.contains(quota.subject) ? quota : named(quota)
                })
            return .init()
        }
    }

    // MARK: Refused keys

    func listRefusedKeys(
        request: ServerRequest<Cordwood_V1_ListRefusedKeysRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListRefusedKeysResponse> {
        try await answer {
            let keys = try admin(for: .describe, request.metadata, context).refusedKeys
            return .with {
                $0.keys = keys.map { .init(fingerprint: $0.fingerprint, note: $0.note) }
            }
        }
    }

    func refuseKey(
        request: ServerRequest<Cordwood_V1_RefuseKeyRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_RefuseKeyResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let key = request.message.key
            let fingerprint = Array(key.fingerprint)
            try await scope.recording(.refuseKey(fingerprint, note: key.note)).accessAdmin(
                for: .alter
            )
            .refuseKey(fingerprint, note: key.note, by: scope.caller)
            return .init()
        }
    }

    func acceptKey(
        request: ServerRequest<Cordwood_V1_AcceptKeyRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_AcceptKeyResponse> {
        try await answer {
            let fingerprint = Array(request.message.fingerprint)
            let wasRefused = try await serviceContext.scope(of: request.metadata, context)
                .recording(.acceptKey(fingerprint)).accessAdmin(for: .alter).acceptKey(fingerprint)
            return .with { $0.wasRefused = wasRefused }
        }
    }
}
