// SPDX-License-Identifier: Apache-2.0

package import Disk
package import Records

/// The entries that an object has, as its own bytes state them.
package struct SliceExtent {
    package let first: LogPosition
    package private(set) var end: LogPosition
    /// The term of the last record; 0 without records.
    package private(set) var lastTerm = Term.zero
    package private(set) var maxTimestamp = Timestamp.none

    /// Reads the frames after the last index entry, or all frames if no record is among those; blocks.
    ///
    /// - Parameter file: The object's header and frames.
    package init(of file: any File, size: UInt64, footer: SliceFooter) throws(LogError) {
        (first, end) = (footer.header.start, footer.header.start)
        if let entry = footer.index.last {
            maxTimestamp = max(.none, Timestamp(rawValue: entry.maxTimestampBefore))
            try scan(file, UInt64(entry.position), upTo: size, footer.header)
        }
        if lastTerm == .zero { try scan(file, UInt64(StoreHeader.size), upTo: size, footer.header) }
    }

    private mutating func scan(
        _ file: any File, _ start: UInt64, upTo size: UInt64, _ header: StoreHeader
    ) throws(LogError) {
        let scanner = StoreScanner(
            file, group: header.group, salt: header.salt, from: min(start, size), end: size)
        repeat {
            guard let (frame, after) = try scanner.nextFrame() else {
                throw .damaged(
                    Damage(
                        offsets: 0..<0, path: file.path, position: scanner.position,
                        reason: "a frame is missing or invalid"))
            }
            if frame.kind.isEntry { end = after }
            if frame.kind == .batch || frame.kind == .skip { lastTerm = frame.term }
            if frame.kind == .batch { maxTimestamp = max(maxTimestamp, frame.maxTimestamp) }
        } while scanner.position < size
    }
}
