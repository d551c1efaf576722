// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Records

/// Reads the committed records of one partition at a mirror's source, in order.
struct SourceCursor {
    /// The source has deleted records that the cursor had not read yet.
    struct Overtaken: Error {}

    /// Reads from an offset on, or from the source's log start if that is later.
    typealias Read = (Offset) async throws -> SourceRecords

    /// The responses in a row without a batch, after which the source is taken to have none before its
    /// end.
    ///
    /// A single one proves nothing: the source may be short of time or memory.
    private static let emptyReadsMax = 3

    /// The source's log start offset at the first read.
    let start: Offset
    /// The source's last stable offset at the latest read.
    private(set) var end: Offset
    /// The offset at which the next read begins.
    private(set) var position: Offset
    private var waiting: ArraySlice<Record>
    private let read: Read

    init(from offset: Offset, _ read: @escaping Read) async throws {
        let first = try await read(offset)
        self.read = read
        start = first.start
        end = first.end
        position = first.next
        waiting = first.records[...]
    }

    /// The next record, if its offset is below `limit`.
    mutating func next(before limit: Offset) async throws -> Record? {
        var emptyCount = 0
        while waiting.isEmpty, position < min(limit, end) {
            let before = position
            try await readMore()
            emptyCount = position > before ? 0 : emptyCount + 1
            if emptyCount == Self.emptyReadsMax { position = max(position, end) }
        }
        guard let record = waiting.first, record.offset < limit else { return nil }
        return waiting.popFirst()
    }

    /// Reads once more, which also learns the source's present end.
    mutating func readMore() async throws {
        let found = try await read(position)
        guard found.start <= position else { throw Overtaken() }
        end = found.end
        position = found.next
        waiting = (Array(waiting) + found.records)[...]
    }
}
