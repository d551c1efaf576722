// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import Commands
internal import CommitLog
internal import Disk
internal import Faults
internal import PosixDisk

internal import struct Records.BatchHeader

/// `cordwood debug dump-segment`.
struct DebugDumpCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "dump-segment", abstract: "Print the frames of a .store file.",
        usage: "cordwood debug dump-segment FILE [options]",
        discussion: examples(
            "cordwood debug dump-segment DIR/00000000000000000000.store",
            "cordwood debug dump-segment DIR/00000000000000000000.store -o jsonl"))

    @Argument(help: "The .store file of a segment.", completion: .file(extensions: ["store"]))
    var file: String

    @OptionGroup var output: OutputOptions

    func perform(in session: Session) async throws {
        let file = file
        let listing = try await BlockingCalls(label: "dump").run {
            var rows: [[Listing.Field]] = []
            let disk = PosixFileSystem()
            try SegmentDump.dump(path: file, on: disk) { item in
                // The dump has just read and verified the frame, and reports a file that fails.
                rows.append(
                    Self.fields(item) { try? disk.open(file, .read).bytes(at: $0, count: $1) })
            }
            return Listing(rows)
        }
        try await session.output.write(listing.text(as: output.format))
        let flawCount = listing.rows.count { $0.first == .text("kind", "flaw") }
        if flawCount > 0 {
            throw Fault(
                .dataLoss,
                "\(HumanText.noun(flawCount, "byte range")) of \(file) cannot be read",
                hint: "Check for lost acknowledged records with: cordwood debug verify DIR")
        }
    }

    private static func fields(
        _ item: SegmentDump.Item, read: (_ position: UInt64, _ count: Int) -> [UInt8]?
    ) -> [Listing.Field] {
        switch item {
        case .header(let header):
            row(
                "header", at: 0, size: UInt64(StoreHeader.size), index: header.baseIndex.rawValue,
                offset: header.baseOffset.rawValue,
                note: "group \(Hexadecimal.text(header.group, digits: 16)), "
                    + "salt \(Hexadecimal.text(header.salt, digits: 16)), "
                    + "made \(header.created.text)"
                    + (header.isDownloaded ? ", downloaded" : header.isCleaned ? ", cleaned" : ""))
        case .damagedHeader(let reason):
            row("flaw", at: 0, size: UInt64(StoreHeader.size), note: reason)
        case .frame(let frame, let position, let batch):
            row(
                "\(frame.kind)", at: position, size: UInt64(frame.frameLength),
                index: frame.index.rawValue, term: frame.term.rawValue,
                offset: frame.baseOffset.rawValue, records: frame.recordCount,
                note: frame.kind == .state
                    ? note(state: read(position + UInt64(FrameHeader.size), frame.payloadLength))
                    : batch.map(note) ?? "")
        case .flaw(let reason, let position, let count):
            row("flaw", at: position, size: count, note: reason)
        }
    }

    private static func note(_ batch: BatchHeader) -> String {
        let codec = batch.attributes.codec.map { "\($0)" } ?? "unknown"
        let time = batch.attributes.isLogAppendTime ? batch.maxTimestamp : batch.baseTimestamp
        let isThinned = batch.recordCount <= batch.lastOffsetDelta
        let role = batch.attributes.isControl ? "transaction marker" : "transaction"
        return "\(time.text), compression \(codec)"
            + (batch.attributes.isTransactional
                ? ", \(role) of producer \(batch.producerID), epoch \(batch.producerEpoch)" : "")
            + (isThinned
                ? ", compacted to \(HumanText.noun(Int(batch.recordCount), "record"))" : "")
    }

    /// Describes the payload of a state entry.
    static func note(state payload: [UInt8]?) -> String {
        guard let state = payload.flatMap(ArchiveState.init(payload:)) else {
            return "unknown state"
        }
        let serial = state.manifest.serial
        return "archive: manifest \(serial.term.rawValue)-\(serial.sequence), "
            + "start \(state.start.rawValue), tiered end \(state.end.offset.rawValue), "
            + "uploaded end \(state.tailEnd.offset.rawValue), "
            + HumanText.bytes(Double(state.size + state.tailSize))
    }

    private static func row(
        _ kind: String, at position: UInt64, size: UInt64, index: UInt64? = nil,
        term: UInt64? = nil, offset: Int64? = nil, records: Int? = nil, note: String
    ) -> [Listing.Field] {
        func number(_ name: String, _ value: Int64?) -> Listing.Field {
            Listing.Field(
                name: name, json: value.map(JSON.number) ?? .null,
                text: value.map { "\($0)" } ?? "-", isNumber: true)
        }
        return [
            .text("kind", kind), number("position", Int64(clamping: position)),
            number("bytes", Int64(clamping: size)),
            number("index", index.map(Int64.init(clamping:))),
            number("term", term.map(Int64.init(clamping:))), number("offset", offset),
            number("records", records.map(Int64.init)), .text("note", note),
        ]
    }
}
