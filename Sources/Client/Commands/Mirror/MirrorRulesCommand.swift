// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// `cordwood mirror rules`.
struct MirrorRulesCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "rules", abstract: "Print the source's access rules (ACLs) as commands.",
        usage: "cordwood mirror rules [NAME] [options]",
        discussion: examples(
            "cordwood mirror rules", "cordwood mirror rules old > rules.sh",
            """
            Changes nothing, and works for a source without a mirror too. Rules that do not carry \
            over become comments. Passwords cannot be read: create the users with `cordwood user`.
            """))

    @OptionGroup var mirror: MirrorChoice
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let found = try await connection.withClient(in: session) { client in
            var request = Cordwood_V1_ListMirrorRulesRequest()
            request.name = try await mirror.resolve(client)
            return try await client.call(request, timeout: .mirrorOperation)
        }
        var (commands, refused) = ([String](), found.refused)
        // Deny rules come first, so that no moment allows more than the source does.
        let rules = try found.rules.map { try $0.rule() }
        for rule in rules.filter({ $0.effect == .deny }) + rules.filter({ $0.effect == .allow }) {
            do throws(Fault) {
                commands.append(try Self.command(for: rule))
            } catch {
                refused.append("\(AclText.line(rule)): \(error.message)")
            }
        }
        let json = JSON.object([
            .init("commands", .texts(commands)), .init("refused", .texts(refused)),
        ])
        try await session.output.write(
            output.format == .table
                ? HumanText.lines(commands + refused.map(Self.comment)) : json.text + "\n")
        if !refused.isEmpty {
            session.console.say("warning: \(HumanText.noun(refused.count, "rule")) left out")
        } else if commands.isEmpty {
            session.console.say("the source has no access rules")
        }
    }

    /// The command that adds a rule, whose principal has Kafka's form.
    static func command(for rule: AccessRule) throws(Fault) -> String {
        let name = AclText.name(rule.pattern)
        guard AclText.pattern(name).isPrefix == rule.pattern.isPrefix else {
            throw Fault(.invalidArgument, "the command would take the name for a prefix")
        }
        guard !(rule.principal + name).unicodeScalars.contains(where: \.isHarmful) else {
            throw Fault(.invalidArgument, "a name has control characters")
        }
        let flag = "--" + rule.kind.kafkaName.lowercased().replacing("_", with: "-")
        var words = ["cordwood", "acl", rule.effect.kafkaName.lowercased(), principal(of: rule)]
        words.append(AclText.word(rule.operation))
        if rule.kind == .cluster {
            words.append(flag)
        } else {
            words += name.utf8.starts(with: "-".utf8) ? ["\(flag)=\(name)"] : [flag, name]
        }
        if rule.host != "*" { words += ["--from", rule.host] }
        return words.map(ShellWord.quoted).joined(separator: " ")
    }

    /// A comment, in quotes because an interactive zsh runs what follows `#`.
    static func comment(_ text: String) -> String {
        "# " + ShellWord.quoted(Listing.printable(text))
    }

    /// The principal without `User:`, unless the rest looks like a type or an option.
    private static func principal(of rule: AccessRule) -> String {
        guard let name = rule.withoutPrincipalType?.principal,
            ![Principal.typePrefix, Principal.groupPrefix, "-"].contains(where: {
                name.utf8.starts(with: $0.utf8)
            })
        else { return rule.principal }
        return name
    }
}
