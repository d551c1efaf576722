// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import Faults
internal import LogAPI

/// The shell script that adds the access rules of a source.
///
/// Wherever it stops, it has allowed no more than the source does: DENY rules come first, and the
/// first command that fails ends it.
struct RuleScript {
    private(set) var commands: [String] = []
    /// The rules that are left out, each with the reason.
    private(set) var refused: [String]
    /// The number of DENY rules among them.
    private(set) var lostDenialCount: Int

    init(_ found: Cordwood_V1_ListMirrorRulesResponse) throws {
        refused = found.refused
        lostDenialCount = Int(found.lostDenyRules)
        let rules = try found.rules.map { try $0.rule() }
        for rule in rules where rule.effect == .deny { add(rule) }
        let failedCount = refused.count - found.refused.count
        lostDenialCount += failedCount
        for rule in rules where rule.effect == .allow {
            // The server has left out only the rules that its own refusals concern.
            if failedCount > 0 {
                refused.append("\(AclText.line(rule)): a DENY rule is left out")
            } else {
                add(rule)
            }
        }
    }

    var lossSummary: String {
        "\(HumanText.noun(lostDenialCount, "DENY rule")) of the source cannot be carried over, so "
            + "the ALLOW rules for the same resources are left out too"
    }

    var text: String {
        let failure = ["echo \(ShellWord.quoted(lossSummary)) >&2", "exit 1"]
        return HumanText.lines(
            ["#!/bin/sh", "set -e"] + commands + refused.map(Self.comment)
                + (lostDenialCount > 0 ? failure : []))
    }

    var json: JSON {
        .object([
            .init("commands", .texts(commands)), .init("refused", .texts(refused)),
            .init("lost_deny_rules", .number(lostDenialCount)),
        ])
    }

    /// Adds a rule's command, or refuses the rule.
    private mutating func add(_ rule: AccessRule) {
        do throws(Fault) {
            commands.append(try Self.command(for: rule))
        } catch {
            refused.append("\(AclText.line(rule)): \(error.message)")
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
