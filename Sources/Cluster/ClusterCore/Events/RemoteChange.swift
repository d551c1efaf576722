// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A change that concerns the cluster's bucket.
///
/// ```
/// kind              content
///  112 found        u64 token of the object `identity`
///  113 announce     u64 number of the next point
///  114 keep         u64 number, u64 random, i64 time, i64 oldest time, u32 number of points to keep
///  115 dispute      -
///  116 adopt        u64 highest number of a point in the bucket
///  117 begin        u32 attempt, u128 source, u64 number, u64 random, u8 flags (1 imports the state,
///                   2 skips missing objects), list of seeds:
///                   topic id, u32 partition, u32 server, u32 assignment, u64 term, u8 0
///  118 built        u32 attempt, list of u32 places among the seeds
///  119 finish       u32 attempt, u8 0, or the state of the point as in ClusterState+Bytes
///  120 findings     list of losses as in ArchiveLoss; list of intact logs: topic id, u32 partition
///  122 ownership    see OwnershipChange
///  126 halt         u32 attempt, text reason
///  127 abort        u32 attempt
/// ```
public struct RemoteChange: Sendable, Equatable {
    package enum Action: Sendable, Equatable {
        case found(token: UInt64)
        /// The controller is about to store a point.
        case announce(number: UInt64)
        /// The announced point is stored.
        case keep(RemoteState.Point, countMax: UInt32)
        case dispute
        /// An adoption by an earlier release, of the own folder and those of the ancestors.
        case adopt(lastNumber: UInt64)
        case begin(attempt: UInt32, Restoration)
        case built(attempt: UInt32, seeds: [UInt32])
        case finish(attempt: UInt32, imported: ClusterState?)
        /// A restore cannot go on, since an object is missing or damaged.
        case halt(attempt: UInt32, reason: String)
        case abort(attempt: UInt32)
        /// The archives of some logs were checked.
        case findings([ArchiveLoss], intact: [LogID])
        case ownership(OwnershipChange)
    }

    static let kinds: ClosedRange<UInt8> = 112...127

    package let action: Action

    func append(to bytes: inout [UInt8]) {
        func begin(_ kind: UInt8, _ number: some FixedWidthInteger) {
            bytes.append(kind)
            bytes.appendBigEndian(number)
        }
        switch action {
        case .found(let token): begin(112, token)
        case .announce(let number): begin(113, number)
        case .keep(let point, let count):
            bytes.append(114)
            point.append(to: &bytes)
            bytes.appendBigEndian(count)
        case .dispute: bytes.append(115)
        case .adopt(let number): begin(116, number)
        case .begin(let attempt, let restoration):
            begin(117, attempt)
            restoration.append(to: &bytes)
        case .built(let attempt, let seeds):
            begin(118, attempt)
            bytes.appendList(seeds) { $1.appendBigEndian($0) }
        case .finish(let attempt, let state):
            begin(119, attempt)
            if let state { state.append(to: &bytes) } else { bytes.append(0) }
        case .findings(let losses, let intact):
            bytes.append(120)
            bytes.appendList(losses) { $0.append(to: &$1) }
            bytes.appendList(intact) { $0.append(to: &$1) }
        case .halt(let attempt, let reason):
            begin(126, attempt)
            bytes.appendText(reason)
        case .abort(let attempt): begin(127, attempt)
        case .ownership(let change): change.append(to: &bytes)
        }
    }
}

extension RemoteChange {
    init(kind: UInt8, _ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch kind {
        case 112: action = .found(token: try reader.integer())
        case 113: action = .announce(number: try reader.integer())
        case 114: action = .keep(try RemoteState.Point(&reader), countMax: try reader.integer())
        case 115: action = .dispute
        case 116: action = .adopt(lastNumber: try reader.integer())
        case 117: action = .begin(attempt: try reader.integer(), try Restoration(&reader))
        case 118: action = .built(attempt: try reader.integer(), seeds: try reader.servers())
        case 120:
            action = .findings(
                try reader.list(of: ArchiveLoss.init), intact: try reader.list(of: LogID.init))
        case 126: action = .halt(attempt: try reader.integer(), reason: try reader.text())
        case 127: action = .abort(attempt: try reader.integer())
        case OwnershipChange.kind: action = .ownership(try OwnershipChange(&reader))
        case 119:
            let (attempt, form) = (try reader.integer(UInt32.self), try reader.integer(UInt8.self))
            guard form == 0 || ClusterState.kinds.contains(form) else {
                throw ByteReader.Malformed()
            }
            action = .finish(
                attempt: attempt, imported: form == 0 ? nil : try ClusterState(kind: form, &reader))
        default: throw ByteReader.Malformed()
        }
    }
}

extension ClusterEvent {
    package init(_ action: RemoteChange.Action) { self = .remote(RemoteChange(action: action)) }
}
