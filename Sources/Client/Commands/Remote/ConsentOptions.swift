// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// The options of the commands that change the bucket, and the steps that they share.
struct ConsentOptions: ParsableArguments {
    /// The time beyond the announced watch for which a request is repeated.
    private static let extraTime = Duration.seconds(30)

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @Flag(help: "Give up the records that the command lists.")
    var acceptLoss = false

    /// Shows the consequences of a change, asks for confirmation, and makes it.
    ///
    /// - Parameter word: The word that confirms it on a terminal.
    func carryOut(
        _ change: BucketChange, _ word: String, with client: CordwoodClient, _ session: Session
    ) async throws -> Cordwood_V1_BucketPlan {
        let plan = try await client.preview(change)
        guard plan.isChange else { return plan }
        for line in plan.lines { session.console.say(Listing.printable(line)) }
        if !yes {
            try await Confirmation.ask(
                "This cannot be undone.", name: word, repeated: "Repeat the command with --yes.",
                session)
        }
        if plan.watchMs > 0 {
            session.console.say(
                "watching for new restore points of the other clusters, for up to "
                    + HumanText.span(plan.watchMs))
        }
        let deadline = ContinuousClock.now + .milliseconds(plan.watchMs) + Self.extraTime
        while true {
            do throws(CordwoodError) {
                return try await client.make(change, acceptingLoss: acceptLoss)
            } catch {
                // A server watches only for a part of the time in one request.
                guard error.code == .deadlineExceeded, plan.watchMs > 0, .now < deadline else {
                    throw error
                }
            }
        }
    }
}

extension Cordwood_V1_BucketPlan {
    var isChange: Bool { !effects.isEmpty }

    /// The effects and the losses, for people.
    var lines: [String] {
        guard !losses.isEmpty else { return effects }
        return effects + ["Records of which no other copy is known:"]
            + losses.map {
                "  \($0.topic)-\($0.partition): offsets \($0.startOffset) to \($0.endOffset &- 1)"
            }
    }

    var lossesJSON: JSON {
        .array(
            losses.map { loss in
                .object([
                    .init("topic", .string(loss.topic)),
                    .init("partition", .number(Int(loss.partition))),
                    .init("start", .number(loss.startOffset)),
                    .init("end", .number(loss.endOffset)),
                ])
            })
    }

    /// The outcome, with the name of the field that says whether anything has changed.
    func json(as name: String) -> JSON {
        .object([.init(name, .bool(isChange)), .init("losses", lossesJSON)])
    }
}
