// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore

/// The wire format of a ``MirrorReport/MirrorFinding``, which is a problem or a statistic of one
/// mirror.
///
/// The fields are, in order:
/// - the kind of finding (u8)
/// - the mirror's name (string)
/// - the topic's name (string)
/// - the reason, or the id of a group (string)
/// - a count or a duration, depending on the kind (i64)
///
/// Every kind of finding has all fields, so that a server can skip a kind that a later release has
/// added.
struct EncodedFinding: ByteCodable {
    private enum Kind: UInt8 {
        case failure, notCopied, refusedSetting, grownAfterPromotion, importAge, groupCount
        case expectedCommit, unobservedCommits
    }

    private var kind: UInt8
    private var mirror: String
    private var topic = ""
    private var reason = ""
    /// A count or a duration, depending on the kind of finding.
    private var number: Int64 = 0

    init(_ entry: MirrorReport.MirrorFinding) {
        mirror = entry.mirror
        switch entry.finding {
        case .failure(let reason):
            kind = Kind.failure.rawValue
            self.reason = reason
        case .notCopied(let topic, let reason):
            kind = Kind.notCopied.rawValue
            self.topic = topic
            self.reason = reason
        case .refusedSetting(let topic, let reason):
            kind = Kind.refusedSetting.rawValue
            self.topic = topic
            self.reason = reason
        case .grownAfterPromotion(let topic, let offsetCount):
            kind = Kind.grownAfterPromotion.rawValue
            self.topic = topic
            number = offsetCount
        case .importAge(let milliseconds):
            kind = Kind.importAge.rawValue
            number = milliseconds
        case .groupCount(let count):
            kind = Kind.groupCount.rawValue
            number = Int64(count)
        case .expectedCommit(let group, let topic, let milliseconds):
            kind = Kind.expectedCommit.rawValue
            self.topic = topic
            reason = group
            number = milliseconds
        case .unobservedCommits:
            kind = Kind.unobservedCommits.rawValue
        }
    }

    /// The decoded problem or statistic; `nil` if this release does not know its kind.
    var decoded: MirrorReport.MirrorFinding? {
        guard let kind = Kind(rawValue: kind) else { return nil }
        let finding: MirrorReport.Finding =
            switch kind {
            case .failure: .failure(reason: reason)
            case .notCopied: .notCopied(topic: topic, reason: reason)
            case .refusedSetting: .refusedSetting(topic: topic, reason: reason)
            case .grownAfterPromotion: .grownAfterPromotion(topic: topic, offsetCount: number)
            case .importAge: .importAge(milliseconds: number)
            case .groupCount: .groupCount(Int(number))
            case .expectedCommit: .expectedCommit(group: reason, topic: topic, milliseconds: number)
            case .unobservedCommits: .unobservedCommits
            }
        return MirrorReport.MirrorFinding(mirror: mirror, finding: finding)
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        kind = try reader.read()
        mirror = try reader.read()
        topic = try reader.read()
        reason = try reader.read()
        number = try reader.read()
    }

    func append(to bytes: inout [UInt8]) {
        bytes.write(kind)
        bytes.write(mirror.shortened)
        bytes.write(topic.shortened)
        bytes.write(reason.shortened)
        bytes.write(number)
    }
}
