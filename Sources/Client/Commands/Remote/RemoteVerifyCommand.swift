// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import LogAPI

/// `cordwood remote verify`.
struct RemoteVerifyCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Check that the bucket has all objects of this cluster.",
        usage: "cordwood remote verify [TOPIC ...] [--deep] [options]",
        discussion: examples(
            "cordwood remote verify", "cordwood remote verify orders --deep -o json",
            """
            Compares each partition's manifest with the bucket's listing, and exits with status 1 if \
            an object is missing or damaged, or a partition has no leader. The cluster remembers the \
            findings, and uploads again what its disks have. Each sweep does the same check without \
            --deep.
            """))

    @Argument(
        help: ArgumentHelp(
            "The topics. (default: all, with consumer groups and restore points)",
            valueName: "topic"))
    var topics: [String] = []

    @Flag(help: "Download all objects, and check each byte.")
    var deep = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        var total = Cordwood_V1_VerifyObjectsResponse()
        try await connection.withClient(in: session) { client in
            var request = Cordwood_V1_VerifyObjectsRequest()
            (request.topics, request.deep) = (topics, deep)
            repeat {
                let part = try await client.read(request, timeout: .objectCheck)
                total.add(part)
                request.cursor = part.cursor
            } while !request.cursor.isEmpty
        }
        try await session.output.write(
            output.format == .table ? text(of: total) : json(of: total).text + "\n")
        if !total.isIntact { throw Outcome(status: .failed) }
    }

    private func text(of total: Cordwood_V1_VerifyObjectsResponse) -> String {
        let lost = total.lost.map { lost in
            let effect =
                lost.unreadableEndOffset == 0
                ? "its records are being uploaded again from the disks"
                : "offsets from \(lost.unreadableStartOffset) and before \(lost.unreadableEndOffset) "
                    + "cannot be read"
            return "\(lost.partition): \(effect): \(lost.reason)"
        }
        let findings =
            lost + total.lostPoints.map { "a restore point is lost: \($0)" }
            + total.leaderless.map { "\($0): not checked, since it has no leader" }
        let summary =
            "checked \(HumanText.noun(Int(total.objects), "object")) of "
            + HumanText.noun(Int(total.partitions), "partition")
            + (deep ? ", and read \(HumanText.bytes(Double(total.readBytes)))" : "")
            + (total.isIntact ? ": ok" : "; `cordwood cluster status` has the remedies")
        return HumanText.lines(findings.map { Listing.printable($0) } + [summary])
    }

    private func json(of total: Cordwood_V1_VerifyObjectsResponse) -> JSON {
        let lost = total.lost.map { lost in
            let isReadable = lost.unreadableEndOffset == 0
            return JSON.object([
                .init("partition", .string(lost.partition)), .init("reason", .string(lost.reason)),
                .init("unreadable_start", isReadable ? .null : .number(lost.unreadableStartOffset)),
                .init("unreadable_end", isReadable ? .null : .number(lost.unreadableEndOffset)),
            ])
        }
        return .object([
            .init("ok", .bool(total.isIntact)), .init("partitions", .number(Int(total.partitions))),
            .init("objects", .number(total.objects)),
            .init("read_bytes", .number(Int64(clamping: total.readBytes))),
            .init("lost", .array(lost)),
            .init("lost_points", .texts(total.lostPoints)),
            .init("leaderless", .texts(total.leaderless)),
        ])
    }
}

extension Cordwood_V1_VerifyObjectsResponse {
    fileprivate var isIntact: Bool { lost.isEmpty && lostPoints.isEmpty && leaderless.isEmpty }

    /// Adds the next part, whose finding for a partition replaces an earlier one.
    fileprivate mutating func add(_ part: Self) {
        partitions &+= part.partitions
        objects &+= part.objects
        readBytes &+= part.readBytes
        let again = Set(part.lost.map(\.partition))
        lost = lost.filter { !again.contains($0.partition) } + part.lost
        lostPoints += part.lostPoints
        leaderless += part.leaderless
    }
}
