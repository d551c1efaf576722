// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A change of mirrors, or of their topics.
///
/// ```
/// kind          content
///  128 add      the mirror, i64 number of producer ids to leave out
///  129 pause    text name, u8 1 to pause or 0 to resume
///  130 remove   text name
///  131 create   the mirrored topic, then kind 32 of TopicChange
///  132 copy     topic id, settings
///  133 stop     topic id, the stop
///  134 accept   topic id, i64 time
///  135 promote  topic id, the promotion
///  136 seal     topic id, list of i64 floors
///  137 finish   topic id
///  138 abandon  text name, list of topic ids, u64 last term of their partitions
/// ```
public struct MirrorChange: Sendable, Equatable {
    package enum Action: Sendable, Equatable {
        /// Adds a mirror, or replaces its patterns.
        case add(Mirror, producerIDGap: Int64)
        case setPaused(String, Bool)
        case remove(String)
        /// Removes a mirror, and deletes the topics that it copies, which must be among those named.
        case abandon(String, topics: [TopicID], lastTerm: UInt64)
        case create(MirroredTopic, TopicChange)
        case copy(TopicID, settings: [TopicOverride])
        case stop(TopicID, MirrorStop)
        /// Continues the partitions that are stale or overtaken.
        case accept(TopicID, time: Int64)
        case promote(TopicID, MirroredTopic.Promotion)
        /// No coordinator imports offsets of the topic any more.
        case seal(TopicID, floors: [Int64])
        /// All partitions are sealed.
        case finish(TopicID)
    }

    static let kinds: ClosedRange<UInt8> = 128...138

    package let action: Action

    /// The topic that the change is about; `nil` for a whole mirror.
    var topic: TopicID? {
        switch action {
        case .add, .setPaused, .remove, .abandon: nil
        case .create(_, let change): ClusterEvent.topic(change).topics.first
        case .copy(let id, _), .stop(let id, _), .accept(let id, _), .promote(let id, _),
            .seal(let id, _), .finish(let id):
            id
        }
    }

    func append(to bytes: inout [UInt8]) {
        func begin(_ kind: UInt8, _ id: TopicID) {
            bytes.append(kind)
            bytes.appendID(id)
        }
        switch action {
        case .add(let mirror, let gap):
            bytes.append(128)
            mirror.append(to: &bytes)
            bytes.appendBigEndian(gap)
        case .setPaused(let name, let isPaused):
            bytes.append(129)
            bytes.appendText(name)
            bytes.append(isPaused ? 1 : 0)
        case .remove(let name):
            bytes.append(130)
            bytes.appendText(name)
        case .abandon(let name, let topics, let lastTerm):
            bytes.append(138)
            bytes.appendText(name)
            bytes.appendList(topics) { $1.appendID($0) }
            bytes.appendBigEndian(lastTerm)
        case .create(let mirrored, let change):
            bytes.append(131)
            mirrored.append(to: &bytes)
            change.append(to: &bytes)
        case .copy(let id, let settings):
            begin(132, id)
            bytes.appendSettings(settings)
        case .stop(let id, let stop):
            begin(133, id)
            stop.append(to: &bytes)
        case .accept(let id, let time):
            begin(134, id)
            bytes.appendBigEndian(time)
        case .promote(let id, let promotion):
            begin(135, id)
            promotion.append(to: &bytes)
        case .seal(let id, let floors):
            begin(136, id)
            bytes.appendList(floors) { $1.appendBigEndian($0) }
        case .finish(let id): begin(137, id)
        }
    }
}

extension MirrorChange {
    init(kind: UInt8, _ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch kind {
        case 128: action = .add(try Mirror(&reader), producerIDGap: try reader.integer())
        case 129: action = .setPaused(try reader.text(), try reader.flag())
        case 130: action = .remove(try reader.text())
        case 131:
            action = .create(
                try MirroredTopic(&reader), try TopicChange(kind: try reader.integer(), &reader))
        case 132: action = .copy(try reader.topicID(), settings: try reader.settings())
        case 133: action = .stop(try reader.topicID(), try MirrorStop(&reader))
        case 134: action = .accept(try reader.topicID(), time: try reader.integer())
        case 135: action = .promote(try reader.topicID(), try MirroredTopic.Promotion(&reader))
        case 136: action = .seal(try reader.topicID(), floors: try reader.offsets())
        case 137: action = .finish(try reader.topicID())
        default:
            action = .abandon(
                try reader.text(),
                topics: try reader.list { reader throws(ByteReader.Malformed) in
                    try reader.topicID()
                },
                lastTerm: try reader.integer())
        }
    }
}

extension ClusterEvent {
    package init(mirror action: MirrorChange.Action) {
        self = .mirror(MirrorChange(action: action))
    }
}
