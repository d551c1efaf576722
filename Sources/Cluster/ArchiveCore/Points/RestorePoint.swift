// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes
package import ClusterCore
package import Records

/// A snapshot from which a new cluster can be restored.
///
/// It holds the cluster's metadata, and says which objects in the bucket make up each log.
///
/// ```
/// position  size  field
///        0     4  magic "CWRP"
///        4     4  version = 1
///        8    16  cluster id
///       24     8  restore point number
///       32     8  random suffix of the restore point's name
///       40     8  `time`, in milliseconds since 1970
///       48     8  earliest time up to which a tiered log is complete, in milliseconds
///       56     4  CRC32C of the preceding 56 bytes
///       60     …  `groupLogs`: a list with the state of each consumer group log
///              …  `laterGroupLogs`: a list with a later state of each consumer group log
///              …  `partitions`: a list with the state of each partition
///              …  cluster state
///              4  CRC32C of all preceding bytes
/// ```
package struct RestorePoint: Sendable, Equatable {
    /// The maximum size of an encoded restore point, in bytes.
    static let sizeMax = 128 << 20
    private static let headerSize = 60
    private static let magicValue: UInt32 = 0x4357_5250
    private static let versionValue: UInt32 = 1

    package var cluster: StoreID
    package var name: PointName
    /// The time at which the controller began to collect the states of the logs.
    package var time: Timestamp
    /// The states of the consumer group logs, from which committed offsets are restored.
    package var groupLogs: [RestorePointRow] = []
    /// The states of the consumer group logs, captured a second time after `groupLogs`.
    ///
    /// A restore reads these states to find the transactions that were being committed or aborted.
    package var laterGroupLogs: [RestorePointRow] = []
    /// The states of the partitions of all user topics, captured after `laterGroupLogs`.
    package var partitions: [RestorePointRow] = []
    /// The cluster's metadata, such as its topics.
    package var state = ClusterState()

    package init(of cluster: StoreID, name: PointName, time: Timestamp) {
        self.cluster = cluster
        self.name = name
        self.time = time
    }

    /// All log states in the restore point, in the order in which they were captured.
    package var rows: [RestorePointRow] { groupLogs + laterGroupLogs + partitions }

    /// The restore point's name and times, as the metadata log stores them.
    package var summary: RemoteState.Point {
        let oldest = rows.compactMap(\.coverage.encodedTime).reduce(time, min)
        return RemoteState.Point(name: name, time: time.rawValue, oldestTime: oldest.rawValue)
    }

    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(Self.magicValue)
        bytes.write(Self.versionValue)
        bytes.write(cluster)
        bytes.write(name)
        bytes.write(time)
        bytes.write(summary.oldestTime)
        bytes.write(CRC32C.checksum(bytes))
        bytes.write(groupLogs)
        bytes.write(laterGroupLogs)
        bytes.write(partitions)
        bytes.write(ClusterEvent.state(state))
        bytes.write(CRC32C.checksum(bytes))
        return bytes
    }

    /// Stores the restore point in the bucket; blocks.
    package func write(to bucket: any Bucket) throws(BucketError) {
        let bytes = encoded
        guard bytes.count <= Self.sizeMax else {
            throw BucketError(.content, "a restore point of \(bytes.count) bytes is too large")
        }
        try bucket.put(ObjectKeys(of: cluster).point(name), ObjectContent(bytes))
    }

    /// Reads a restore point from the bucket; blocks.
    package init(_ name: PointName, of cluster: StoreID, in bucket: any Bucket) throws(BucketError)
    {
        let key = ObjectKeys(of: cluster).point(name)
        let bytes = try Self.verifyingChecksum(bucket.get(key, range: 0..<Self.sizeMax), of: key)
        let header = try Self.header(in: Array(bytes.prefix(Self.headerSize)), name, of: cluster)
        self.init(of: cluster, name: name, time: Timestamp(rawValue: header.time))
        var reader = ByteReader(bytes)
        do throws(ByteReader.Malformed) {
            _ = try reader.fixed(Self.headerSize)
            groupLogs = try reader.read()
            laterGroupLogs = try reader.read()
            partitions = try reader.read()
            guard case .state(let state) = ClusterEvent(reader.rest()) else {
                throw ByteReader.Malformed()
            }
            self.state = state
        } catch {
            throw .damaged(key, "its format is unknown to this release")
        }
    }

    /// Reads only the header of a restore point from the bucket; blocks.
    package static func header(_ name: PointName, of cluster: StoreID, in bucket: any Bucket)
        throws(BucketError) -> RemoteState.Point
    {
        let bytes = try bucket.get(ObjectKeys(of: cluster).point(name), range: 0..<headerSize)
        return try header(in: bytes, name, of: cluster)
    }

    /// Decodes a restore point's header, and checks that it has the expected cluster and name.
    private static func header(in bytes: [UInt8], _ name: PointName, of cluster: StoreID)
        throws(BucketError) -> RemoteState.Point
    {
        let key = ObjectKeys(of: cluster).point(name)
        var reader = ByteReader(try verifyingChecksum(bytes, of: key))
        do throws(ByteReader.Malformed) {
            try reader.expect(magicValue)
            try reader.expect(versionValue)
            try reader.expect(cluster)
            try reader.expect(name)
            return RemoteState.Point(
                name: name, time: try reader.read(), oldestTime: try reader.read())
        } catch {
            throw .damaged(key, "it has another name, or a format that is unknown to this release")
        }
    }

    /// Verifies a trailing checksum, and returns the bytes before it.
    private static func verifyingChecksum(_ bytes: [UInt8], of key: String) throws(BucketError)
        -> [UInt8]
    {
        let content = Array(bytes.dropLast(4))
        guard bytes.count > 4,
            bytes.suffix(4).reduce(0, { $0 << 8 | UInt32($1) }) == CRC32C.checksum(content)
        else { throw .damaged(key, "wrong checksum") }
        return content
    }
}
