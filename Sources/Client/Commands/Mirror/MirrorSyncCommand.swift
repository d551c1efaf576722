// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

internal import struct ClusterCore.Mirror

/// `cordwood mirror sync`.
struct MirrorSyncCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "sync", abstract: "Import the offsets of groups now.",
        usage: "cordwood mirror sync [NAME] [--group PATTERN]... [--overwrite | --keep] [options]",
        discussion: examples(
            "cordwood mirror sync --group billing",
            "cordwood mirror sync old --group billing --overwrite",
            """
            To move consumers, stop them at the source, sync, and start them here. An offset is not \
            imported if the group has a member or an offset of its own in this cluster. If a group \
            has been used in both clusters, --overwrite or --keep decides which position counts.
            """))

    @OptionGroup var mirror: MirrorChoice

    @Option(
        help: ArgumentHelp(
            "A group or a pattern; may be repeated. (default: the mirror's groups)",
            valueName: "pattern"))
    var group: [String] = []

    @Flag(
        help: "Replace the groups' offsets in this cluster with the source's, as after a trial run."
    )
    var overwrite = false

    @Flag(help: "Keep the groups' offsets in this cluster, although the source's have changed.")
    var keep = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard !(overwrite && keep) else {
            throw Fault(.invalidUsage, "--overwrite and --keep exclude each other")
        }
        guard !group.isEmpty || !(overwrite || keep) else {
            throw Fault(.invalidUsage, "\(keep ? "--keep" : "--overwrite") requires --group")
        }
    }

    func perform(in session: Session) async throws {
        let synced = try await connection.withClient(in: session) { client in
            var request = Cordwood_V1_SyncMirrorRequest()
            request.name = try await mirror.resolve(client)
            request.groups = group
            request.overwrite = overwrite
            request.keep = keep
            return try await client.call(request, timeout: .mirrorOperation)
        }
        let offsets = Listing(
            synced.offsets.map { entry in
                [
                    .text("group", entry.group), .text("topic", entry.topic),
                    .count("partition", Int(entry.partition)), .count("offset", Int(entry.offset)),
                    .flag("imported", entry.imported),
                ]
            })
        let json = JSON.object([
            .init("offsets", .array(offsets.objects)),
            .init("active_groups", .texts(synced.activeGroups)),
            .init("warnings", .texts(synced.warnings)),
        ])
        try await session.output.write(output.format == .table ? offsets.table() : json.text + "\n")
        if overwrite, let kept = synced.offsets.first(where: { !$0.imported }) {
            throw Fault(
                .invalidArgument,
                "the offsets of group \(ShellWord.quoted(kept.group)) in \(kept.topic) were not overwritten",
                hint:
                    "Stop the group's consumers in this cluster, and try again. A group of another kind with this id has to be deleted."
            )
        }
        for warning in Self.warnings(about: synced) {
            session.console.say("warning: " + Listing.printable(warning))
        }
        if let missing = Self.firstUnmatched(of: group, in: synced) {
            throw Fault(
                .groupNotFound,
                "no group that matches \(ShellWord.quoted(missing)) has an offset in the mirror's topics",
                hint: "Check the name, and that the source grants Describe on the group.")
        }
        if synced.offsets.isEmpty { session.console.say("no offsets to import") }
    }

    static func warnings(about synced: Cordwood_V1_SyncMirrorResponse) -> [String] {
        let keptCount = synced.offsets.count { !$0.imported }
        let kept =
            "\(HumanText.noun(keptCount, "offset")) not imported: a group with a member or an offset "
            + "of its own in this cluster keeps its position; see cordwood mirror status --groups"
        return (keptCount > 0 ? [kept] : [])
            + synced.activeGroups.map {
                "group \($0) still has members at the source; stop them and sync again"
            } + synced.warnings
    }

    /// The first pattern that has yielded neither an offset nor a decision.
    static func firstUnmatched(
        of patterns: [String], in synced: Cordwood_V1_SyncMirrorResponse
    ) -> String? {
        Mirror.unmatched(patterns, among: synced.offsets.map(\.group) + synced.decidedGroups).first
    }
}
