// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// DescribeAcls, CreateAcls and DeleteAcls: the cluster's access rules.
///
/// Clients are told that security is disabled while the rules are off.
extension RequestHandlers {
    private static let rulesAreOff = Refusal(
        .securityDisabled, "the access rules are off: see cordwood acl mode")

    /// Returns the broker, for an operation on the access rules.
    private func rules(
        for operation: Operation, _ context: RequestContext
    ) throws(Refusal) -> Broker {
        let broker = try context.clusterBroker(for: operation)
        let rules = broker.accessRules
        guard rules.mode != .off else { throw Self.rulesAreOff }
        if let file = rules.file {
            throw Refusal(.securityDisabled, "the access rules of this server are in \(file)")
        }
        return broker
    }

    func describeAcls(
        _ request: DescribeAclsRequest, _ context: RequestContext
    ) async -> DescribeAclsResponse {
        var response = DescribeAclsResponse()
        response.errorMessage = nil
        do throws(Refusal) {
            let rules = try rules(for: .describe, context).accessRules
            let filter = try RuleFilter(
                resourceType: request.resourceTypeFilter, name: request.resourceNameFilter,
                patternType: request.patternTypeFilter, principal: request.principalFilter,
                host: request.hostFilter, operation: request.operation,
                permissionType: request.permissionType)
            response.resources = Self.resources(of: rules.rules.filter(filter.selects))
        } catch {
            response.errorCode = error.code
            response.errorMessage = error.message
        }
        return response
    }

    /// Groups rules by their resources.
    private static func resources(
        of rules: [AccessRule]
    ) -> [DescribeAclsResponse.DescribeAclsResource] {
        var resources: [DescribeAclsResponse.DescribeAclsResource] = []
        var last: AccessRule?
        for rule in rules.sorted(by: { $0.isAboutEarlierResource(than: $1) }) {
            if last.map({ $0.isAboutEarlierResource(than: rule) }) ?? true {
                var resource = DescribeAclsResponse.DescribeAclsResource()
                resource.resourceType = Int8(rule.kind.rawValue)
                resource.patternType = rule.pattern.isPrefix ? 4 : 3
                resource.resourceName = rule.pattern.name
                resources.append(resource)
            }
            last = rule
            var row = DescribeAclsResponse.AclDescription()
            row.principal = rule.kafkaPrincipal
            row.host = rule.host
            row.operation = Int8(rule.operation.rawValue)
            row.permissionType = Int8(rule.effect.rawValue)
            resources[resources.count - 1].acls.append(row)
        }
        return resources
    }

    func createAcls(
        _ request: CreateAclsRequest, _ context: RequestContext
    ) async -> CreateAclsResponse {
        let parsed = request.creations.map { creation in
            Result { () throws(Refusal) in try AccessRule(creation) }
        }
        let access = Result { () throws(Refusal) in
            let broker = try self.rules(
                for: .alter, context.recording(.addRules(parsed.successes())))
            return (broker, broker.ruleReview())
        }
        var rules: [AccessRule] = []
        var refusals = parsed.map { result -> Refusal? in
            do throws(Refusal) {
                let (_, review) = try access.get()
                let rule = try result.get()
                do throws(Fault) { try review.check(rule) } catch { throw Refusal(error) }
                rules.append(rule)
                return nil
            } catch {
                return error
            }
        }
        do throws(Fault) {
            if case .success((let broker, _)) = access, !rules.isEmpty {
                try await broker.addAccessRules(rules)
            }
        } catch {
            refusals = refusals.map { $0 ?? Refusal(error) }
        }
        var response = CreateAclsResponse()
        response.results = refusals.map { refusal in
            var row = CreateAclsResponse.AclCreationResult()
            row.errorCode = refusal?.code ?? .none
            row.errorMessage = refusal?.message
            return row
        }
        return response
    }

    func deleteAcls(
        _ request: DeleteAclsRequest, _ context: RequestContext
    ) async -> DeleteAclsResponse {
        let parsed = request.filters.map { filter in
            Result { () throws(Refusal) in
                try RuleFilter(
                    resourceType: filter.resourceTypeFilter, name: filter.resourceNameFilter,
                    patternType: filter.patternTypeFilter, principal: filter.principalFilter,
                    host: filter.hostFilter, operation: filter.operation,
                    permissionType: filter.permissionType)
            }
        }
        let filters = parsed.successes()
        let access = Result { () throws(Refusal) in
            try self.rules(for: .alter, context.recording(.removeRules(matching: filters)))
        }
        var refusals = parsed.map { access.refusal ?? $0.refusal }
        var removed: [[AccessRule]] = []
        do throws(Fault) {
            if case .success(let broker) = access, !filters.isEmpty {
                removed = try await broker.removeAccessRules(filters)
                context.scope.recordResult(.removedRules(Array(removed.joined())))
            }
        } catch {
            refusals = refusals.map { $0 ?? Refusal(error) }
        }
        var rest = removed[...]
        var response = DeleteAclsResponse()
        response.filterResults = refusals.map { refusal in
            var row = DeleteAclsResponse.DeleteAclsFilterResult()
            row.errorCode = refusal?.code ?? .none
            row.errorMessage = refusal?.message
            if refusal == nil { row.matchingAcls = (rest.popFirst() ?? []).map(Self.row) }
            return row
        }
        return response
    }

    private static func row(_ rule: AccessRule) -> DeleteAclsResponse.DeleteAclsMatchingAcl {
        var row = DeleteAclsResponse.DeleteAclsMatchingAcl()
        row.errorMessage = nil
        row.resourceType = Int8(rule.kind.rawValue)
        row.resourceName = rule.pattern.name
        row.patternType = rule.pattern.isPrefix ? 4 : 3
        row.principal = rule.kafkaPrincipal
        row.host = rule.host
        row.operation = Int8(rule.operation.rawValue)
        row.permissionType = Int8(rule.effect.rawValue)
        return row
    }
}

extension AccessRule {
    /// The order in which rules are grouped by their resources.
    fileprivate func isAboutEarlierResource(than other: AccessRule) -> Bool {
        let own = (kind.rawValue, pattern.isPrefix ? 1 : 0)
        let others = (other.kind.rawValue, other.pattern.isPrefix ? 1 : 0)
        return own == others ? pattern.name.isBefore(other.pattern.name) : own < others
    }
}
