// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import Logging
internal import Records
internal import Repeats
internal import Traces

/// The record of what the access rules refuse, and of what administrators do.
///
///     RequestScope ──line──▶ the server's log
///                      └───▶ AuditTopic
///
/// Clients repeat refused requests, which would flood it. The same refusal is one line in ten seconds,
/// with the number of repeats, and all together are at most ``refusalsMax`` lines in that time. Each act
/// of an administrator has a line for each item of its ``AuditChange``.
final class Audit: Sendable {
    /// A principal's attempt to do something.
    struct Attempt: Hashable {
        var principal: Principal
        var operation: Operation
        var resource: Resource
    }

    /// Identifies repeats of a denial; different requests can need the same right.
    private struct Denial: Hashable {
        var attempt: Attempt
        var request: String
    }

    /// The outcome of an attempt.
    enum Outcome: String {
        case allowed
        case refused
        /// Allowed, since the rules are only watched.
        case watched
        /// Carried out, with a result that the request did not state.
        case completed
    }

    /// The limit for lines about refusals in ten seconds.
    static let refusalsMax = 100
    /// The most bytes of a name: clients can send long ones.
    private static let nameSizeMax = 256
    /// The most bytes of a change's description: enough for a rule with the longest names.
    private static let changeSizeMax = 4096

    private let logger: Logger
    private let topic: AuditTopic
    private let refusals = RepeatFilter<Denial>(pause: .seconds(10), linesMax: refusalsMax)
    /// The refusals of connections, by the text of their lines.
    private let refusedConnections = RepeatFilter<String>(
        pause: .seconds(10), linesMax: refusalsMax)

    init(_ logger: Logger, topic: AuditTopic) {
        self.logger = logger
        self.topic = topic
    }

    /// Records an attempt, or counts it as a repeat.
    ///
    /// - Parameter decision: The judgement of the rules, which is asked for only if there is a line.
    func note(
        _ attempt: Attempt, _ outcome: Outcome, by scope: RequestScope,
        at now: ContinuousClock.Instant = .now, decision: () -> Decision
    ) {
        var attempt = attempt
        attempt.principal.name = Self.cut(attempt.principal.name)
        attempt.principal.groups = []
        attempt.resource.name = Self.cut(attempt.resource.name)
        let isAct =
            outcome != .refused && (attempt.operation.isAdministrative || scope.change != nil)
        let denial = Denial(attempt: attempt, request: scope.request)
        guard let repeats = isAct ? 0 : refusals.repeats(of: denial, at: now) else { return }
        let items = scope.change?.items ?? []
        // A refused request has one line, so that a client without rights cannot flood the audit.
        let changes = isAct ? items : Array(items.prefix(1))
        write(attempt, outcome, rule: decision().text, changes, repeats: repeats, by: scope)
    }

    /// Records the result of a change of the cluster.
    func noteResult(_ result: AuditChange, by scope: RequestScope) {
        guard !result.items.isEmpty else { return }
        var attempt = Attempt(
            principal: scope.caller.principal, operation: .alter, resource: .cluster)
        attempt.principal.name = Self.cut(attempt.principal.name)
        write(attempt, .completed, rule: nil, result.items, repeats: 0, by: scope)
    }

    /// Writes a line for each change of an attempt, or one line if there are none.
    private func write(
        _ attempt: Attempt, _ outcome: Outcome, rule: String?, _ changes: [String], repeats: Int,
        by scope: RequestScope
    ) {
        let (principal, resource) = (attempt.principal, attempt.resource)
        let operation = attempt.operation.kafkaName
        var fields = [
            ("outcome", outcome.rawValue), ("principal", principal.name),
            ("proof", "\(principal.proof)"), ("from", scope.caller.host),
            ("request", scope.request), ("operation", operation),
            ("resource_type", resource.kind.kafkaName), ("resource", resource.name),
        ]
        if let rule { fields.append(("rule", rule)) }
        let verb = outcome == .completed ? "completed" : "was \(outcome):"
        let text = "\(principal.name) \(verb) \(operation) on \(resource.kind) \(resource.name)"
        if changes.isEmpty { write(text, fields, repeats: repeats, by: scope) }
        for change in changes.map({ Self.cut($0, to: Self.changeSizeMax) }) {
            write("\(text): \(change)", fields + [("change", change)], repeats: repeats, by: scope)
        }
    }

    /// Records that a connection was closed because its key is refused, or counts it as a repeat.
    ///
    /// - Parameter note: The note on the key.
    func noteRefusal(
        ofKey fingerprint: [UInt8], _ note: String, by scope: RequestScope,
        at now: ContinuousClock.Instant = .now
    ) {
        var principal = scope.caller.principal
        principal.name = Self.cut(principal.name)
        let key = Hexadecimal.text(fingerprint)
        let text = "\(principal.name) was refused: its key \(key) is refused"
        guard let repeats = refusedConnections.repeats(of: text, at: now) else { return }
        write(
            text,
            [
                ("outcome", Outcome.refused.rawValue), ("principal", principal.name),
                ("proof", "\(principal.proof)"), ("from", scope.caller.host),
                ("request", scope.request), ("key", key), ("note", Self.cut(note)),
            ], repeats: repeats, by: scope)
    }

    /// Writes a line to the log and the topic.
    private func write(
        _ text: String, _ fields: [(String, String)], repeats: Int, by scope: RequestScope
    ) {
        var fields = fields
        if let trace = scope.trace { fields.append(("trace", trace.text)) }
        if repeats > 0 { fields.append(("repeats", "\(repeats)")) }
        // The text has the values, because the log counts lines with the same text as repeats.
        logger.notice(
            "\(text)",
            metadata: Logger.Metadata(
                uniqueKeysWithValues: ([("category", "audit")] + fields).map {
                    ($0.0, .string($0.1))
                }))
        let broker = scope.broker
        let line = JSON.object(
            [
                JSON.Member("time", .number(broker.clusterTime.rawValue)),
                JSON.Member("server", .string(broker.nodeID)),
            ] + fields.map { JSON.Member($0.0, .string($0.1)) })
        topic.add(Array(line.text.utf8))
    }

    private static func cut(_ text: String, to sizeMax: Int = nameSizeMax) -> String {
        guard text.utf8.count > sizeMax else { return text }
        return String(decoding: text.utf8.prefix(sizeMax), as: UTF8.self)
    }
}

extension Operation {
    /// Whether the operation changes the cluster, and not only records or a group's progress.
    var isAdministrative: Bool {
        switch self {
        case .create, .delete, .alter, .alterConfigs: true
        default: false
        }
    }
}

extension Decision {
    /// The reason in the audit.
    fileprivate var text: String {
        switch reason {
        case .administrator: "administrator"
        case .noRule: "none"
        case .rule(let rule): rule.text
        }
    }
}
