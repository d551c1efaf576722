// SPDX-License-Identifier: Apache-2.0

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
            over become comments. If a DENY rule is among them, so are the ALLOW rules that it may \
            restrict, and both this command and the script exit with status 1. Passwords cannot be \
            read: create the users with `cordwood user`.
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
        let script = try RuleScript(found)
        try await session.output.write(
            output.format == .table ? script.text : script.json.text + "\n")
        guard script.lostDenialCount == 0 else {
            throw Fault(
                .invalidArgument, script.lossSummary,
                hint: "The output gives each reason. Change this cluster's settings or the rule at "
                    + "the source, and repeat the command.")
        }
        if !script.refused.isEmpty {
            session.console.say("warning: \(HumanText.noun(script.refused.count, "rule")) left out")
        } else if script.commands.isEmpty {
            session.console.say("the source has no access rules")
        }
    }
}
