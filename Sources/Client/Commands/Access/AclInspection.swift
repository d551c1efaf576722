// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood acl list`.
struct AclListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the access rules.",
        usage: "cordwood acl list [PRINCIPAL] [RESOURCES] [options]",
        discussion: examples(
            "cordwood acl list", "cordwood acl list --topic orders -o json",
            """
            With PRINCIPAL, lists only the rules for exactly that principal. With a resource, \
            lists the rules that apply to it.
            """))

    @Argument(help: "The user, certificate or Group:NAME.")
    var principal: String?

    @OptionGroup var resources: ResourceOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let (all, mode, warnings) = try await connection.withClient(in: session) { client in
            try await client.reviewAccessRules(RuleFilter(principal: principal))
        }
        let filters = resources.named.map {
            RuleFilter(kind: $0.kind, name: $0.name, nameMatch: .match)
        }
        let rules = all.filter { rule in
            filters.isEmpty || filters.contains { $0.selects(rule) }
        }
        try await session.output.write(
            Listing(rules.map(AclText.fields)).text(as: output.format))
        AclText.say(warnings, in: session)
        if mode != .enforce { session.console.say("the ACL mode is \(mode.word)") }
    }
}

/// `cordwood acl remove`.
struct AclRemoveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove access rules.",
        usage: "cordwood acl remove PRINCIPAL [OPERATION] [RESOURCES] [options]",
        discussion: examples(
            "cordwood acl remove bob write --topic orders", "cordwood acl remove bob",
            """
            Removes the allow and deny rules that match the arguments exactly. With only \
            PRINCIPAL, removes all rules of that principal.
            """))

    @Argument(help: "The user, certificate or Group:NAME.")
    var principal: String

    @Argument(help: "The operation.")
    var operation: String?

    @OptionGroup var resources: ResourceOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { _ = try filters() }

    private func filters() throws(Fault) -> [RuleFilter] {
        var filter = RuleFilter(principal: principal)
        if let operation { filter.operation = try AclText.operation(operation) }
        let resources = resources.patterns
        guard !resources.isEmpty else { return [filter] }
        return resources.flatMap { kind, pattern -> [RuleFilter] in
            var filter = filter
            filter.kind = kind
            filter.name = pattern.name
            filter.nameMatch = pattern.isPrefix ? .prefixed : .literal
            guard kind == .topic, pattern.isPrefix else { return [filter] }
            // A stored literal name that ends with * matches no topic, and is listed like a prefix.
            var literal = filter
            literal.name = AclText.name(pattern)
            literal.nameMatch = .literal
            return [filter, literal]
        }
    }

    func perform(in session: Session) async throws {
        let filters = try self.filters()
        let removed = try await connection.withClient(in: session) { client in
            var removed: [AccessRule] = []
            for filter in filters { removed += try await client.removeAccessRules(filter) }
            return removed
        }
        for rule in removed { session.console.say("removed: " + AclText.line(rule)) }
        if removed.isEmpty { session.console.say("no matching rules") }
    }
}

/// `cordwood acl check`.
struct AclCheckCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Check whether a request is allowed, and by which rule.",
        usage: "cordwood acl check PRINCIPAL OPERATION RESOURCES [--from HOST] [options]",
        discussion: examples(
            "cordwood acl check bob write --topic orders",
            "cordwood acl check bob read --topic orders --group billing --from 10.1.2.3",
            "Administrators bypass the rules; a warning is printed if the name is in auth.admins."))

    @Argument(help: "The user, certificate or Group:NAME.")
    var principal: String

    @Argument(help: "The operation.")
    var operation: String

    @OptionGroup var resources: ResourceOptions

    @Option(help: ArgumentHelp("The client address of the request.", valueName: "address"))
    var from = ""

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        _ = try AclText.operation(operation)
        guard !resources.named.isEmpty else {
            throw Fault(
                .invalidUsage, "no resource specified",
                hint: "Specify --topic, --group, --transactional-id or --cluster.")
        }
    }

    func perform(in session: Session) async throws {
        let operation = try AclText.operation(operation)
        let (rows, mode, warnings) = try await connection.withClient(in: session) { client in
            var rows: [[Listing.Field]] = []
            var mode = AccessRules.Mode.off
            var warnings: [String] = []
            for resource in resources.named {
                let answer = try await client.explainAccess(
                    of: principal, operation, on: resource, from: from)
                (mode, warnings) = (answer.mode, answer.warnings)
                rows.append([
                    .text("resource", resource.kind.kafkaName), .text("name", resource.name),
                    .flag("allowed", answer.isAllowed),
                    .text("rule", answer.rule.map(AclText.line) ?? "no rule allows it"),
                ])
            }
            return (rows, mode, warnings)
        }
        try await session.output.write(Listing(rows).text(as: output.format))
        AclText.say(warnings, in: session)
        if mode != .enforce {
            session.console.say("the ACL mode is \(mode.word), so all requests are allowed")
        }
    }
}

/// `cordwood acl mode`.
struct AclModeCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "mode", abstract: "Show or set the enforcement mode of the access rules.",
        usage: "cordwood acl mode [off|watch|enforce] [options]",
        discussion: examples(
            "cordwood acl mode watch", "cordwood acl mode enforce",
            """
            off: allow all requests. watch: allow all requests, and log those that the rules would \
            deny. enforce: enforce the rules.
            """))

    @Argument(help: "off, watch or enforce.")
    var mode: String?

    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard let mode, AccessRules.Mode(word: mode) == nil else { return }
        throw Fault(
            .invalidUsage, "the mode must be off, watch or enforce, not \(Listing.printable(mode))")
    }

    func perform(in session: Session) async throws {
        guard let mode = mode.flatMap(AccessRules.Mode.init(word:)) else {
            let mode = try await connection.withClient(in: session) { client in
                // Nobody has this name, so no rules are sent.
                try await client.listAccessRules(RuleFilter(principal: " ")).mode
            }
            return try await session.output.write(mode.word + "\n")
        }
        try await connection.withClient(in: session) { client in
            try await client.setAccessMode(mode)
        }
        session.console.say("the mode of the access rules is \(mode.word)")
    }
}
