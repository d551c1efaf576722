// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A change of the cluster's bucket, or of the folders that it owns there.
///
/// A *hold* is the number of further points before which nothing is deleted.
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
    /// The identity was written anew, into an emptied bucket or another one.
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
    /// An ancestor has turned out to run.
    case leaveAncestors
    case release(StoreID, hold: UInt32, deletesFolder: Bool)
    /// A release was carried out, or the released cluster has turned out to run.
    case endRelease(StoreID)

    static let kind: UInt8 = 122

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.integer(UInt8.self) {
        case 1:
            self = .renew(
                old: try reader.integer(), new: try reader.integer(), hold: try reader.integer())
        case 2: self = .abandon(token: try reader.integer())
        case 3: self = .dropPoints(through: try reader.integer())
        case 4: self = .taken(by: try reader.storeID())
        case 5: self = .settle(lastNumber: try reader.integer(), hold: try reader.integer())
        case 6: self = .takeAncestors(hold: try reader.integer())
        case 7: self = .leaveAncestors
        case 8:
            self = .release(
                try reader.storeID(), hold: try reader.integer(), deletesFolder: try reader.flag())
        case 9: self = .endRelease(try reader.storeID())
        default: throw ByteReader.Malformed()
        }
    }

    func append(to bytes: inout [UInt8]) {
        func begin(_ form: UInt8, _ number: some FixedWidthInteger) {
            bytes += [Self.kind, form]
            bytes.appendBigEndian(number)
        }
        switch self {
        case .renew(let old, let new, let hold):
            begin(1, old)
            bytes.appendBigEndian(new)
            bytes.appendBigEndian(hold)
        case .abandon(let token): begin(2, token)
        case .dropPoints(let number): begin(3, number)
        case .taken(let cluster): begin(4, cluster.rawValue)
        case .settle(let number, let hold):
            begin(5, number)
            bytes.appendBigEndian(hold)
        case .takeAncestors(let hold): begin(6, hold)
        case .leaveAncestors: bytes += [Self.kind, 7]
        case .release(let cluster, let hold, let deletesFolder):
            begin(8, cluster.rawValue)
            bytes.appendBigEndian(hold)
            bytes.append(deletesFolder ? 1 : 0)
        case .endRelease(let cluster): begin(9, cluster.rawValue)
        }
    }
}
