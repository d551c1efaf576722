// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// An entry with the state of one feature, which applies once it is committed.
///
/// ```
///  0   1  tag
///  1  16  version, which rises with each state of the tag
/// 17   …  fields of the tag; 256 bytes in all at most
/// ```
///
/// A leader appends a state only when the last one of its tag is committed.
struct StateEntry: Sendable, Equatable {
    /// The features that have a state.
    enum Tag: UInt8, CaseIterable {
        case archive = 1
        case mirror
    }

    static let sizes = 17...256
    /// The most states in a term history.
    static let countMax = 2 * Tag.allCases.count

    var index: LogIndex
    var payload: [UInt8]

    var tag: Tag? { Tag(rawValue: payload[0]) }

    /// Whether ``index`` is that of the entry, which ends the version, and not that of a later snapshot.
    var isInPlace: Bool { payload[9..<17].reduce(0) { $0 << 8 | UInt64($1) } == index.rawValue }

    /// Whether this version is lower than that of another state.
    func precedes(_ other: StateEntry) -> Bool {
        payload[1..<17].lexicographicallyPrecedes(other.payload[1..<17])
    }

    /// Whether an entry can have a payload.
    ///
    /// - Parameter end: The offset of the record after the entry.
    static func isValid(_ payload: [UInt8], at end: Offset) -> Bool {
        switch payload.first.flatMap(Tag.init) {
        case .archive:
            ArchiveState(payload: payload).map { max($0.start, $0.tailEnd.offset) <= end } ?? false
        case .mirror: MirrorMark(payload: payload) != nil
        case nil: false
        }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(index.rawValue)
        bytes.appendBigEndian(UInt16(payload.count))
        bytes += payload
    }
}

extension StateEntry {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        index = LogIndex(try reader.integer(UInt64.self))
        payload = try reader.fixed(Int(try reader.integer(UInt16.self)))
        guard Self.sizes.contains(payload.count) else { throw ByteReader.Malformed() }
    }
}
