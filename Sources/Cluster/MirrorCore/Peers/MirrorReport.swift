// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import HostCore
internal import Records
internal import Replication

/// Asks a server about the mirrored partitions that it leads.
///
/// The request is a list of topic ids; an empty list stands for all topics.
struct MirrorReportCall: PeerCall {
    typealias Response = MirrorReport

    static let kind = PeerCallKind.mirrorReport
    static let timeout = Duration.seconds(2)

    var topics: [TopicID]
}

extension MirrorReportCall {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        topics = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(topics) }
}

/// One server's report on the progress of the mirrored partitions that it leads.
///
/// The controller's report also has the problems and statistics of each mirror.
///
/// It is encoded as a list of ``PartitionProgress`` and then a list of ``EncodedFinding``.
struct MirrorReport: ByteCodable {
    /// The progress of one mirrored partition, as its leader reports it.
    ///
    /// The encoded fields are, in order:
    /// - the topic id
    /// - the partition (u32)
    /// - the leader's term (u64)
    /// - a list of five or six offsets (i64): `logStartOffset`, `lastStableOffset`,
    ///   `highWatermark`, the two bounds of `missedOffsets`, and `sourceEnd` if it is known
    /// - the lag in milliseconds (i64)
    /// - whether the mirroring has ended (u8, 1 for yes)
    /// - the failure (string)
    struct PartitionProgress: Sendable {
        var group: RaftGroupID
        var term: Term
        /// The start offset of the local log, or the offset at which copying has begun if higher.
        var logStartOffset: Int64
        /// The last stable offset of the local log.
        var lastStableOffset: Int64
        /// The high watermark of the local log.
        var highWatermark: Int64
        /// The latest range of offsets that the source deleted before they were copied.
        var missedOffsets: Range<Int64>
        /// The source's high watermark in the last fetch response; `nil` before the first fetch.
        var sourceEnd: Int64?
        /// An upper bound of the milliseconds by which the partition is behind its source.
        var lag: Int64
        /// Whether the partition's promotion is complete, so that it accepts records from
        /// producers.
        var isSealed: Bool
        /// The reason why copying fails; empty if it does not fail.
        var failure: String
    }

    /// A problem or a statistic that the controller reports about one mirror.
    struct MirrorFinding: Sendable, Equatable {
        var mirror: String
        var finding: Finding
    }

    /// A problem or a statistic of a mirror, as the controller has found it.
    enum Finding: Sendable, Equatable {
        /// The controller cannot read the source's topics or committed offsets.
        case failure(reason: String)
        /// A topic of the source matches a pattern, but is not copied.
        case notCopied(topic: String, reason: String)
        /// A topic setting at the source cannot be copied to the local topic.
        case refusedSetting(topic: String, reason: String)
        /// A topic has grown at the source since its promotion.
        case grownAfterPromotion(topic: String, offsetCount: Int64)
        /// The time since the start of the last successful import of committed offsets.
        case importAge(milliseconds: Int64)
        /// The number of consumer groups in the last successful import of committed offsets.
        case groupCount(Int)
        /// A group without members may commit in a topic at the source again within this time.
        case expectedCommit(group: String, topic: String, milliseconds: Int64)
        /// The source has too many groups without members to report each expected commit.
        case unobservedCommits
    }

    /// The progress of each mirrored partition that the server leads.
    var partitions: [PartitionProgress] = []
    /// The problems and statistics of the mirrors; empty unless the server is the controller.
    var findings: [MirrorFinding] = []
}

extension MirrorReport {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        partitions = try reader.read()
        findings = try reader.read([EncodedFinding].self).compactMap(\.decoded)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(partitions)
        bytes.write(findings.map { EncodedFinding($0) })
    }
}

extension MirrorReport.PartitionProgress: ByteCodable {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        group = try reader.read()
        term = try reader.read()
        let offsets = try reader.readMirrorOffsets()
        guard offsets.count >= 5, offsets[3] <= offsets[4] else { throw ByteReader.Malformed() }
        logStartOffset = offsets[0]
        lastStableOffset = offsets[1]
        highWatermark = offsets[2]
        missedOffsets = offsets[3]..<offsets[4]
        sourceEnd = offsets.dropFirst(5).first
        lag = try reader.read()
        isSealed = try reader.read()
        failure = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        var offsets = [
            logStartOffset, lastStableOffset, highWatermark, missedOffsets.lowerBound,
            missedOffsets.upperBound,
        ]
        if let sourceEnd { offsets.append(sourceEnd) }

        bytes.write(group)
        bytes.write(term)
        bytes.write(offsets.map { min($0, MirroredTopic.offsetMax) })
        bytes.write(lag)
        bytes.write(isSealed)
        bytes.write(failure.shortened)
    }
}
