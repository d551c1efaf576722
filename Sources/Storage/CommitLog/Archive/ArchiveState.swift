// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Records

/// The part of a log that is in object storage, as a state entry states it.
///
/// ```
///  start                     end                  tailEnd
///    ├── segment objects ─────┼── tail objects ─────┤        only a restore reads the tail
///                  ├───────── local segments ───────────────┤
///              local start
/// ```
///
/// Objects count only up to these ends, whatever else the manifest lists.
package struct ArchiveState: Sendable, Equatable {
    /// The segment objects up to an offset, so that retention need not read the manifest.
    package struct Prefix: Sendable, Equatable {
        package var end: Offset
        /// The time from which the age of the newest of them is measured.
        package var newestTime: Timestamp
        package var size: UInt64

        package init(end: Offset, newestTime: Timestamp, size: UInt64) {
            self.end = end
            self.newestTime = newestTime
            self.size = size
        }
    }

    package static let prefixesMax = 6
    /// The limit of a size, with which sums cannot overflow.
    package static let sizeMax: UInt64 = 1 << 60

    package var manifest: ObjectReference
    /// The log start offset when the entry was appended.
    package var start: Offset
    /// The tiered end: the position after the last segment object.
    package var end: LogPosition
    package var tailEnd: LogPosition
    /// The bytes of the frames in tail objects.
    package var tailSize: UInt64 = 0
    /// The highest timestamp in segment objects, so that a search for later ones needs no bucket.
    package var maxTimestamp = Timestamp.none
    /// Ever longer prefixes, the last of which has all segment objects.
    package var prefixes: [Prefix] = []

    package init(manifest: ObjectReference, start: Offset, end: LogPosition, tailEnd: LogPosition) {
        self.manifest = manifest
        self.start = start
        self.end = end
        self.tailEnd = tailEnd
    }

    /// The bytes of the frames in segment objects.
    package var size: UInt64 { prefixes.last?.size ?? 0 }

    /// The offset after the longest prefix that exceeds the retention settings; 0 if none does.
    ///
    /// - Parameters:
    ///   - now: `nil` if ages do not count.
    ///   - localSize: The bytes after the tiered end.
    ///   - limit: The first offset that has to stay.
    func expiredEnd(
        by settings: LogSettings, now: Timestamp?, besides localSize: UInt64, upTo limit: Offset?
    ) -> Offset {
        let expired = prefixes.last { prefix in
            guard prefix.end <= limit ?? prefix.end else { return false }
            if let now, let age = settings.retentionAge,
                now.milliseconds(since: prefix.newestTime) > age
            {
                return true
            }
            return settings.retentionSize.map { size - prefix.size + localSize >= $0 } ?? false
        }
        return expired?.end ?? .zero
    }

    /// The state for a log that ends at a position.
    func clipped(to position: LogPosition) -> ArchiveState {
        var state = self
        (state.end, state.tailEnd) = (min(end, position), min(tailEnd, position))
        state.start = min(start, position.offset)
        for index in prefixes.indices {
            state.prefixes[index].end = min(prefixes[index].end, position.offset)
        }
        return state
    }
}

// MARK: - Bytes

extension ArchiveState: ByteCodable {
    /// The payload of the state entry, whose version is the manifest's serial.
    ///
    /// ```
    ///   0   1  tag = 1        57  16  end: index, offset     97  8  highest timestamp (ms)
    ///   1  48  manifest       73  16  tail end              105  1  number of prefixes, and for each
    ///  49   8  log start      89   8  tail size                     8 end offset, 8 newest time, 8 size
    /// ```
    package var payload: [UInt8] { encoded }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(StateEntry.Tag.archive.rawValue)
        manifest.append(to: &bytes)
        bytes.appendBigEndian(start.rawValue)
        end.append(to: &bytes)
        tailEnd.append(to: &bytes)
        bytes.appendBigEndian(tailSize)
        bytes.appendBigEndian(maxTimestamp.rawValue)
        bytes.append(UInt8(prefixes.count))
        for prefix in prefixes {
            bytes.appendBigEndian(prefix.end.rawValue)
            bytes.appendBigEndian(prefix.newestTime.rawValue)
            bytes.appendBigEndian(prefix.size)
        }
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        guard try reader.integer() == StateEntry.Tag.archive.rawValue else {
            throw ByteReader.Malformed()
        }
        manifest = try ObjectReference(&reader)
        start = Offset(try reader.integer(Int64.self))
        (end, tailEnd) = (try LogPosition(&reader), try LogPosition(&reader))
        tailSize = try reader.integer()
        maxTimestamp = Timestamp(rawValue: try reader.integer())
        prefixes = try reader.list(UInt8.self) { reader throws(ByteReader.Malformed) in
            Prefix(
                end: Offset(try reader.integer(Int64.self)),
                newestTime: Timestamp(rawValue: try reader.integer()), size: try reader.integer())
        }
        guard start.isPossible, end <= tailEnd, end.offset <= tailEnd.offset,
            prefixes.count <= Self.prefixesMax, max(size, tailSize) <= Self.sizeMax,
            prefixes.allSatisfy({ $0.size <= size && $0.end >= .zero && $0.end <= end.offset })
        else { throw ByteReader.Malformed() }
    }

    /// Reads a whole payload; `nil` if it is malformed.
    package init?(payload: [UInt8]) { self.init(decoding: payload) }
}

/// A state and the index of its entry; a class, since each snapshot of the log has it.
final class ArchiveEntry: Sendable {
    let index: LogIndex
    let state: ArchiveState

    init(index: LogIndex, state: ArchiveState) {
        self.index = index
        self.state = state
    }
}
