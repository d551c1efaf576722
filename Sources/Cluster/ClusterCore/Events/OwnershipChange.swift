// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A change of the cluster's bucket, or of the folders that it owns there.
///
/// A *hold* is the number of further restore points that must be stored before objects are deleted again.
///
/// ```
/// kind 122, then a u8  content
///  1 renew             u64 old token, u64 new token, u32 hold
///  2 abandon           u64 token
///  3 drop points       u64 number of the last point to drop
///  4 taken             u128 cluster
///  5 settle            u64 highest number of a point in the folder, u32 hold
///  6 take ancestors    u32 hold
///  7 leave ancestors   -
///  8 release           u128 cluster, u32 hold, u8 1 to delete its folder
///  9 end release       u128 cluster
/// ```
package enum OwnershipChange: Sendable, Equatable {
    /// The identity object was written again, because the bucket was emptied or replaced.
    case renew(old: UInt64, new: UInt64, hold: UInt32)
    /// The cluster goes on without a bucket.
    case abandon(token: UInt64)
    /// The oldest kept points are no longer in the bucket.
    case dropPoints(through: UInt64)
    /// Another cluster has claimed this one's folder.
    case taken(by: StoreID)
    /// The cluster takes its own folder back.
    case settle(lastNumber: UInt64, hold: UInt32)
    case takeAncestors(hold: UInt32)
    /// An ancestor cluster is still running.
    case leaveAncestors
    case release(StoreID, hold: UInt32, deletesFolder: Bool)
    /// A release was carried out, or the released cluster is still running.
    case endRelease(StoreID)
}

extension OwnershipChange: ByteCodable {
    enum Kind: UInt8, ByteCodable {
        case renew = 1
        case abandon = 2
        case dropPoints = 3
        case taken = 4
        case settle = 5
        case takeAncestors = 6
        case leaveAncestors = 7
        case release = 8
        case endRelease = 9
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .renew:
            self = .renew(old: try reader.read(), new: try reader.read(), hold: try reader.read())
        case .abandon:
            self = .abandon(token: try reader.read())
        case .dropPoints:
            self = .dropPoints(through: try reader.read())
        case .taken:
            self = .taken(by: try reader.read())
        case .settle:
            self = .settle(lastNumber: try reader.read(), hold: try reader.read())
        case .takeAncestors:
            self = .takeAncestors(hold: try reader.read())
        case .leaveAncestors:
            self = .leaveAncestors
        case .release:
            self = .release(
                try reader.read(), hold: try reader.read(), deletesFolder: try reader.read())
        case .endRelease:
            self = .endRelease(try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .renew(let old, let new, let hold):
            bytes.write(Kind.renew)
            bytes.write(old)
            bytes.write(new)
            bytes.write(hold)
        case .abandon(let token):
            bytes.write(Kind.abandon)
            bytes.write(token)
        case .dropPoints(let number):
            bytes.write(Kind.dropPoints)
            bytes.write(number)
        case .taken(let cluster):
            bytes.write(Kind.taken)
            bytes.write(cluster)
        case .settle(let lastNumber, let hold):
            bytes.write(Kind.settle)
            bytes.write(lastNumber)
            bytes.write(hold)
        case .takeAncestors(let hold):
            bytes.write(Kind.takeAncestors)
            bytes.write(hold)
        case .leaveAncestors:
            bytes.write(Kind.leaveAncestors)
        case .release(let cluster, let hold, let deletesFolder):
            bytes.write(Kind.release)
            bytes.write(cluster)
            bytes.write(hold)
            bytes.write(deletesFolder)
        case .endRelease(let cluster):
            bytes.write(Kind.endRelease)
            bytes.write(cluster)
        }
    }
}
