// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol

/// DescribeClientQuotas and AlterClientQuotas: the limits for the traffic of clients (KIP-546).
extension RequestHandlers {
    func describeClientQuotas(
        _ request: DescribeClientQuotasRequest, _ context: RequestContext
    ) async -> DescribeClientQuotasResponse {
        var response = DescribeClientQuotasResponse()
        response.errorMessage = nil
        do throws(Refusal) {
            let broker = try context.clusterBroker(for: .describeConfigs)
            let filter = try QuotaFilter(request)
            var entries: [DescribeClientQuotasResponse.EntryData] = []
            var last: QuotaSubject?
            for quota in broker.quotas where filter.selects(quota.subject) {
                if last != quota.subject {
                    var entry = DescribeClientQuotasResponse.EntryData()
                    entry.entity = quota.subject.parts.map { type, name in
                        var row = DescribeClientQuotasResponse.EntityData()
                        row.entityType = type.rawValue
                        row.entityName = name == QuotaSubject.everybody ? nil : name
                        return row
                    }
                    entries.append(entry)
                    last = quota.subject
                }
                var value = DescribeClientQuotasResponse.ValueData()
                value.key = quota.kind.kafkaName
                value.value = Double(quota.limit)
                entries[entries.count - 1].values.append(value)
            }
            response.entries = entries
        } catch {
            response.errorCode = error.code
            response.errorMessage = error.message
            response.entries = nil
        }
        return response
    }

    func alterClientQuotas(
        _ request: AlterClientQuotasRequest, _ context: RequestContext
    ) async -> AlterClientQuotasResponse {
        var changed: Set<QuotaSubject> = []
        let parsed = request.entries.map { entry in
            Result { () throws(Refusal) -> [ClientQuota] in
                let subject = try QuotaSubject(entry)
                guard changed.insert(subject).inserted else {
                    throw Refusal.twice("entity", subject.text)
                }
                return try entry.quotas(of: subject)
            }
        }
        let quotas = Array(parsed.successes().joined())
        let broker = Result { () throws(Refusal) in
            try context.recording(.setQuotas(quotas).dryRun(request.validateOnly))
                .clusterBroker(for: .alterConfigs)
        }
        var refusals = parsed.map { broker.refusal ?? $0.refusal }
        if case .success(let broker) = broker, !request.validateOnly {
            do throws(Fault) {
                try await broker.changeQuotas(quotas)
            } catch {
                refusals = refusals.map { $0 ?? Refusal(error) }
            }
        }
        var response = AlterClientQuotasResponse()
        response.entries = zip(request.entries, refusals).map { entry, refusal in
            var row = AlterClientQuotasResponse.EntryData()
            row.errorCode = refusal?.code ?? .none
            row.errorMessage = refusal?.message
            row.entity = entry.entity.map { part in
                var copy = AlterClientQuotasResponse.EntityData()
                copy.entityType = part.entityType
                copy.entityName = part.entityName
                return copy
            }
            return row
        }
        for refusal in refusals.compactMap(\.self) { note(refusal, of: "client quotas", context) }
        return response
    }
}

/// Kafka's names for the parts of a quota's subject.
private enum QuotaPart: String, CaseIterable {
    case user
    case clientID = "client-id"
    case address = "ip"

    init(name: String) throws(Refusal) {
        guard let part = Self(rawValue: name) else {
            throw Refusal(
                .invalidRequest, "the quota entity type must be user, client-id or ip, not \(name)")
        }
        self = part
    }

    var path: WritableKeyPath<QuotaSubject, String?> {
        switch self {
        case .user: \.user
        case .clientID: \.clientID
        case .address: \.address
        }
    }
}

extension QuotaSubject {
    fileprivate var parts: [(QuotaPart, String)] {
        QuotaPart.allCases.compactMap { part in self[keyPath: part.path].map { (part, $0) } }
    }

    fileprivate var text: String {
        parts.map { "\($0.rawValue) \($1)" }.joined(separator: ", ")
    }

    /// The subject of a change; a name of null is everybody.
    fileprivate init(_ entry: AlterClientQuotasRequest.EntryData) throws(Refusal) {
        self.init()
        for item in entry.entity {
            let part = try QuotaPart(name: item.entityType)
            guard self[keyPath: part.path] == nil else {
                throw Refusal.twice("entity type", item.entityType)
            }
            guard item.entityName != Self.everybody else {
                throw Refusal(
                    .invalidRequest, "the name * is reserved: use null for the default entity")
            }
            self[keyPath: part.path] = item.entityName ?? Self.everybody
        }
    }
}

extension AlterClientQuotasRequest.EntryData {
    /// The quotas that the entry sets, and with the limit 0 those that it removes.
    fileprivate func quotas(of subject: QuotaSubject) throws(Refusal) -> [ClientQuota] {
        guard ops.map(\.key).repeated.isEmpty else {
            throw Refusal(.invalidRequest, "duplicate quota key for \(subject.text)")
        }
        var quotas: [ClientQuota] = []
        for change in ops {
            guard let kind = QuotaKind(kafkaName: change.key) else {
                throw Refusal(
                    .invalidRequest,
                    "unknown quota \(change.key); supported quotas: "
                        + QuotaKind.allCases.map(\.kafkaName).joined(separator: ", "))
            }
            // A removal is checked like the lowest limit.
            guard let limit = change.remove ? 1 : UInt64(exactly: change.value) else {
                throw Refusal(
                    .invalidRequest, "\(change.key) must be an integer, not \(change.value)")
            }
            var quota = ClientQuota(subject, kind, limit: limit)
            do throws(Fault) { try quota.check() } catch {
                throw Refusal(.invalidRequest, Refusal(error).message)
            }
            if change.remove { quota.limit = 0 }
            quotas.append(quota)
        }
        return quotas
    }
}

/// The entities that a DescribeClientQuotas request asks for.
private struct QuotaFilter {
    private enum Match {
        case any
        case name(String)
    }

    private var matches: [(part: QuotaPart, match: Match)] = []
    private let isStrict: Bool

    init(_ request: DescribeClientQuotasRequest) throws(Refusal) {
        isStrict = request.strict
        for component in request.components {
            let part = try QuotaPart(name: component.entityType)
            guard !matches.contains(where: { $0.part == part }) else {
                throw Refusal.twice("entity type", component.entityType)
            }
            let match: Match
            switch (component.matchType, component.match) {
            case (0, let name?): match = .name(name)
            case (1, nil): match = .name(QuotaSubject.everybody)
            case (2, nil): match = .any
            default:
                throw Refusal(
                    .invalidRequest,
                    "match type \(component.matchType) is unknown, or inconsistent with the entity name"
                )
            }
            matches.append((part, match))
        }
    }

    func selects(_ subject: QuotaSubject) -> Bool {
        if isStrict, subject.parts.count != matches.count { return false }
        return matches.allSatisfy { part, match in
            guard let name = subject[keyPath: part.path] else { return false }
            return if case .name(let wanted) = match { name.isIdentical(to: wanted) } else { true }
        }
    }
}
