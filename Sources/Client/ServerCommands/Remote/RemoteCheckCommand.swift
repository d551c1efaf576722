// SPDX-License-Identifier: Apache-2.0

internal import Agent
internal import ArgumentParser
internal import Commands

/// `cordwood remote check`.
struct RemoteCheckCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Try each call of the bucket with a server's settings.",
        discussion: examples(
            "cordwood remote check --config cordwood.yaml",
            "cordwood remote check --config cordwood.yaml --set remote.region=eu-west-1 -o json",
            """
            Writes, reads, lists and deletes a small object under check/, and exits with status 1 if \
            a step fails. The last step checks that the cluster of the server's data directory can \
            use the bucket. Needs no running server. Run it on the server's machine, as the server's \
            user.
            """))

    @OptionGroup var file: FileOptions
    @OptionGroup var options: SettingOptions
    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        let settings = try SettingsLoader(
            flags: options.flags, environment: session.environment, file: file.path(in: session)
        ).owningProcess().load().settings
        let steps = try await BlockingCalls(label: "check").run { try settings.checkBucket() }
        let lines = steps.map { step in
            "\(step.name): " + (step.failure.map { "failed: \($0.message)" } ?? "ok")
        }
        let rows = steps.map { step -> [Listing.Field] in
            [
                .text("step", step.name), .flag("ok", step.failure == nil),
                .text("reason", step.failure?.reason), .text("message", step.failure?.message),
            ]
        }
        try await session.output.write(
            output.format == .table
                ? HumanText.lines(lines) : Listing(rows).text(as: output.format))
        if steps.contains(where: { $0.failure != nil }) { throw Outcome(status: .failed) }
        guard steps.last?.name != BucketCheckStep.clusterName else { return }
        session.console.say(
            "note: no cluster was checked, since the data directory has not used a bucket")
    }
}
