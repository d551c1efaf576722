// SPDX-License-Identifier: Apache-2.0

package import Bytes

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
///  118 built        u32 attempt, list of u32 indices into the seeds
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
        /// The cluster adopts its own folder and its ancestors' folders; only earlier releases write this.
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

    package let action: Action
}

extension RemoteChange: ByteCodable {
    enum Kind: UInt8, ByteCodable {
        case found = 112
        case announce = 113
        case keep = 114
        case dispute = 115
        case adopt = 116
        case begin = 117
        case built = 118
        case finish = 119
        case findings = 120
        case ownership = 122
        case halt = 126
        case abort = 127
    }

    /// The byte in place of a snapshot's kind, if a restore imports no state.
    private static let noImport: UInt8 = 0

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .found:
            action = .found(token: try reader.read())
        case .announce:
            action = .announce(number: try reader.read())
        case .keep:
            action = .keep(try reader.read(), countMax: try reader.read())
        case .dispute:
            action = .dispute
        case .adopt:
            action = .adopt(lastNumber: try reader.read())
        case .begin:
            action = .begin(attempt: try reader.read(), try reader.read())
        case .built:
            action = .built(attempt: try reader.read(), seeds: try reader.read())
        case .finish:
            let attempt = try reader.read(UInt32.self)
            if reader.isNext(ClusterState.Kind.self) {
                action = .finish(attempt: attempt, imported: try reader.read(ClusterState.self))
            } else {
                try reader.expect(Self.noImport)
                action = .finish(attempt: attempt, imported: nil)
            }
        case .findings:
            action = .findings(try reader.read(), intact: try reader.read())
        case .ownership:
            action = .ownership(try reader.read())
        case .halt:
            action = .halt(attempt: try reader.read(), reason: try reader.read())
        case .abort:
            action = .abort(attempt: try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch action {
        case .found(let token):
            bytes.write(Kind.found)
            bytes.write(token)
        case .announce(let number):
            bytes.write(Kind.announce)
            bytes.write(number)
        case .keep(let point, let countMax):
            bytes.write(Kind.keep)
            bytes.write(point)
            bytes.write(countMax)
        case .dispute:
            bytes.write(Kind.dispute)
        case .adopt(let lastNumber):
            bytes.write(Kind.adopt)
            bytes.write(lastNumber)
        case .begin(let attempt, let restoration):
            bytes.write(Kind.begin)
            bytes.write(attempt)
            bytes.write(restoration)
        case .built(let attempt, let seeds):
            bytes.write(Kind.built)
            bytes.write(attempt)
            bytes.write(seeds)
        case .finish(let attempt, let imported):
            bytes.write(Kind.finish)
            bytes.write(attempt)
            if let imported { bytes.write(imported) } else { bytes.write(Self.noImport) }
        case .findings(let losses, let intact):
            bytes.write(Kind.findings)
            bytes.write(losses)
            bytes.write(intact)
        case .ownership(let change):
            bytes.write(Kind.ownership)
            bytes.write(change)
        case .halt(let attempt, let reason):
            bytes.write(Kind.halt)
            bytes.write(attempt)
            bytes.write(reason)
        case .abort(let attempt):
            bytes.write(Kind.abort)
            bytes.write(attempt)
        }
    }
}

extension ClusterEvent {
    package init(_ action: RemoteChange.Action) { self = .remote(RemoteChange(action: action)) }
}
