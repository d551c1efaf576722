// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
package import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults

/// `cordwood acl`.
package struct AclCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "acl", abstract: "Manage access rules (ACLs).",
        discussion: examples(
            "cordwood acl allow bob read --topic orders --group billing",
            "cordwood acl check bob write --topic orders",
            """
            Access rules are Kafka ACLs: deny rules take precedence, and requests that no rule \
            allows are denied. Rules are enforced only in "enforce" mode.
            """),
        subcommands: [
            AclAllowCommand.self, AclDenyCommand.self, AclListCommand.self, AclRemoveCommand.self,
            AclCheckCommand.self, AclModeCommand.self,
        ])

    package init() {}
}

/// `cordwood acl allow`.
struct AclAllowCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "allow", abstract: "Allow operations on resources.",
        usage: "cordwood acl allow PRINCIPAL OPERATIONS RESOURCES [--from HOST] [options]",
        discussion: examples(
            "cordwood acl allow bob read --topic orders --group billing",
            "cordwood acl allow shop create,write --topic 'shop-*' --from 10.0.0.0/8",
            RuleOptions.explanation))

    @OptionGroup var rule: RuleOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { _ = try rule.rules(.allow) }

    func perform(in session: Session) async throws {
        try await rule.add(.allow, connection, session)
    }
}

/// `cordwood acl deny`.
struct AclDenyCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "deny", abstract: "Deny operations on resources, overriding any allow rule.",
        usage: "cordwood acl deny PRINCIPAL OPERATIONS RESOURCES [--from HOST] [options]",
        discussion: examples(
            "cordwood acl deny bob write --topic orders",
            "cordwood acl deny '*' all --topic 'secret-*' --from 10.9.0.0/16",
            RuleOptions.explanation))

    @OptionGroup var rule: RuleOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { _ = try rule.rules(.deny) }

    func perform(in session: Session) async throws {
        try await rule.add(.deny, connection, session)
    }
}

/// The arguments of new rules.
struct RuleOptions: ParsableArguments {
    static let explanation = """
        PRINCIPAL is a user or certificate name, with or without Kafka's User: prefix, or \
        Group:NAME for the tokens with that group. '*' matches all principals, including \
        anonymous clients. OPERATIONS is a comma-separated list of read, \
        write, create, delete, alter, describe, describe-configs, alter-configs, cluster-action, \
        idempotent-write or all. Allowing read, write, delete or alter implies describe. A name \
        ending in * is a prefix pattern.
        """

    @Argument(help: "The user, certificate name or Group:NAME; * matches all.")
    var principal: String

    @Argument(help: "The operations, separated by commas.")
    var operations: String

    @OptionGroup var resources: ResourceOptions

    @Option(help: ArgumentHelp("Restrict the rule to this address or network.", valueName: "host"))
    var from = "*"

    func rules(_ effect: AccessRule.Effect) throws(Fault) -> [AccessRule] {
        let resources = resources.patterns
        guard !resources.isEmpty else {
            throw Fault(
                .invalidUsage, "no resource specified",
                hint: "Specify --topic, --group, --transactional-id or --cluster.")
        }
        var rules: [AccessRule] = []
        for word in operations.split(separator: ",", omittingEmptySubsequences: false) {
            let operation = try AclText.operation(String(word))
            for (kind, pattern) in resources {
                let rule = AccessRule(effect, principal, operation, on: kind, pattern, from: from)
                do throws(Fault) {
                    try rule.check()
                } catch {
                    throw Fault(.invalidUsage, error.message)
                }
                rules.append(rule)
            }
        }
        return rules
    }

    func add(
        _ effect: AccessRule.Effect, _ connection: ClientOptions, _ session: Session
    ) async throws {
        let rules = try self.rules(effect)
        let (stored, mode, warnings) = try await connection.withClient(in: session) { client in
            try await client.addAccessRules(rules)
            return try await client.reviewAccessRules(RuleFilter(principal: principal))
        }
        // The server stores the principal without the prefix `User:`.
        let added = rules.map { rule in
            rule.withoutPrincipalType.flatMap { stored.contains($0) ? $0 : nil } ?? rule
        }
        for rule in added { session.console.say(AclText.line(rule)) }
        AclText.say(warnings, in: session)
        if added.contains(where: { $0.principal == AccessRule.everybody }) {
            session.console.say("* matches all principals, including anonymous clients")
        }
        if mode != .enforce {
            session.console.say(
                """
                access rules are not enforced: the ACL mode is \(mode.word); see cordwood acl mode
                """)
        }
    }
}

/// The options that name resources.
struct ResourceOptions: ParsableArguments {
    @Option(help: ArgumentHelp("A topic name, or a prefix such as 'shop-*'.", valueName: "name"))
    var topic: [String] = []

    @Option(help: ArgumentHelp("A consumer group name or prefix.", valueName: "name"))
    var group: [String] = []

    @Option(help: ArgumentHelp("A transactional id or prefix.", valueName: "name"))
    var transactionalId: [String] = []

    @Flag(help: "The cluster itself.")
    var cluster = false

    /// The resources as rules have them.
    var patterns: [(kind: ResourceKind, pattern: AccessRule.Pattern)] {
        named.map { ($0.kind, AclText.pattern($0.name)) }
    }

    /// The resources by their names.
    var named: [Resource] {
        var resources = topic.map { Resource(.topic, $0) }
        resources += group.map { Resource(.group, $0) }
        resources += transactionalId.map { Resource(.transactionalID, $0) }
        if cluster { resources.append(.cluster) }
        return resources
    }
}

/// Rules as users write and read them.
enum AclText {
    /// The pattern that a text stands for; `*` at the end makes it a prefix.
    static func pattern(_ text: String) -> AccessRule.Pattern {
        guard text != "*", text.utf8.last == UInt8(ascii: "*") else { return .literal(text) }
        return .prefixed(String(decoding: text.utf8.dropLast(), as: UTF8.self))
    }

    static func say(_ warnings: [String], in session: Session) {
        for warning in warnings { session.console.say("warning: " + Listing.printable(warning)) }
    }

    static func operation(_ word: String) throws(Fault) -> Operation {
        guard let operation = Operation(kafkaName: word) else {
            throw Fault(
                .invalidUsage, "unknown operation \(Listing.printable(word))",
                hint: "Valid operations: "
                    + Operation.allCases.map(Self.word).joined(separator: ", ") + ".")
        }
        return operation
    }

    static func word(_ operation: Operation) -> String {
        operation.kafkaName.lowercased().replacing("_", with: "-")
    }

    static func name(_ pattern: AccessRule.Pattern) -> String {
        pattern.name + (pattern.isPrefix ? "*" : "")
    }

    static func fields(of rule: AccessRule) -> [Listing.Field] {
        [
            .text("principal", rule.principal), .text("effect", rule.effect.kafkaName),
            .text("operation", rule.operation.kafkaName), .text("resource", rule.kind.kafkaName),
            .text("name", name(rule.pattern)), .text("from", rule.host),
            .hidden("prefix", .bool(rule.pattern.isPrefix)),
        ]
    }

    /// The rule in one line, such as `bob ALLOW READ TOPIC orders`.
    static func line(_ rule: AccessRule) -> String {
        let origin = rule.host == "*" ? "" : " from \(rule.host)"
        return Listing.printable(
            "\(rule.principal) \(rule.effect.kafkaName) \(rule.operation.kafkaName) "
                + "\(rule.kind.kafkaName) \(name(rule.pattern))\(origin)")
    }
}
