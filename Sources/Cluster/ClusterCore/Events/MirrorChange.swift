// SPDX-License-Identifier: Apache-2.0

package import Bytes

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
///  140 retain   topic id
///  141 release  topic id
///  146 ends     topic id, list of the source's ends
/// ```
public struct MirrorChange: Sendable, Equatable {
    package enum Action: Sendable, Equatable {
        /// Adds a mirror, or replaces its patterns and its start time.
        case add(Mirror, producerIDGap: Int64)
        case setPaused(String, Bool)
        case remove(String)
        /// Removes a mirror, and deletes the topics that it copies; refused if `topics` lacks one.
        case abandon(String, topics: [TopicID], lastTerm: UInt64)
        case create(MirroredTopic, TopicChange)
        case copy(TopicID, settings: [TopicOverride])
        case stop(TopicID, MirrorStop)
        /// Continues the partitions that are stale or overtaken.
        case accept(TopicID, time: Int64)
        /// Raises the known ends of partitions at the source.
        case recordEnds(TopicID, [MirroredTopic.SourceEnd])
        case promote(TopicID, MirroredTopic.Promotion)
        /// No coordinator imports offsets of the topic any more.
        case seal(TopicID, floors: [Int64])
        /// All partitions are sealed.
        case finish(TopicID)
        /// Groups keep their positions in a topic that the next event deletes; see ``DeletedCopy``.
        case retainPositions(TopicID)
        /// The new copy of a deleted topic has inherited the positions.
        case releasePositions(TopicID)
    }

    package let action: Action

    /// The topic that the change alters, if any.
    var topic: TopicID? {
        switch action {
        case .add, .setPaused, .remove, .abandon, .retainPositions, .releasePositions: nil
        case .create(_, let change): ClusterEvent.topic(change).topics.first
        case .copy(let id, _), .stop(let id, _), .accept(let id, _), .promote(let id, _),
            .seal(let id, _), .finish(let id), .recordEnds(let id, _):
            id
        }
    }
}

extension MirrorChange: ByteCodable {
    enum Kind: UInt8, ByteCodable {
        case add = 128
        case setPaused = 129
        case remove = 130
        case create = 131
        case copy = 132
        case stop = 133
        case accept = 134
        case promote = 135
        case seal = 136
        case finish = 137
        case abandon = 138
        case retainPositions = 140
        case releasePositions = 141
        case recordEnds = 146
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .add:
            action = .add(try reader.read(), producerIDGap: try reader.read())
        case .setPaused:
            action = .setPaused(try reader.read(), try reader.read())
        case .remove:
            action = .remove(try reader.read())
        case .create:
            action = .create(try reader.read(), try reader.read())
        case .copy:
            action = .copy(try reader.read(), settings: try reader.readSettings())
        case .stop:
            action = .stop(try reader.read(), try reader.read())
        case .accept:
            action = .accept(try reader.read(), time: try reader.read())
        case .recordEnds:
            action = .recordEnds(try reader.read(), try reader.read())
        case .promote:
            action = .promote(try reader.read(), try reader.read())
        case .seal:
            action = .seal(try reader.read(), floors: try reader.readMirrorOffsets())
        case .finish:
            action = .finish(try reader.read())
        case .retainPositions:
            action = .retainPositions(try reader.read())
        case .releasePositions:
            action = .releasePositions(try reader.read())
        case .abandon:
            action = .abandon(
                try reader.read(), topics: try reader.read(), lastTerm: try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch action {
        case .add(let mirror, let producerIDGap):
            bytes.write(Kind.add)
            bytes.write(mirror)
            bytes.write(producerIDGap)
        case .setPaused(let name, let isPaused):
            bytes.write(Kind.setPaused)
            bytes.write(name)
            bytes.write(isPaused)
        case .remove(let name):
            bytes.write(Kind.remove)
            bytes.write(name)
        case .create(let mirrored, let change):
            bytes.write(Kind.create)
            bytes.write(mirrored)
            bytes.write(change)
        case .copy(let id, let settings):
            bytes.write(Kind.copy)
            bytes.write(id)
            bytes.write(settings: settings)
        case .stop(let id, let stop):
            bytes.write(Kind.stop)
            bytes.write(id)
            bytes.write(stop)
        case .accept(let id, let time):
            bytes.write(Kind.accept)
            bytes.write(id)
            bytes.write(time)
        case .recordEnds(let id, let ends):
            bytes.write(Kind.recordEnds)
            bytes.write(id)
            bytes.write(ends)
        case .promote(let id, let promotion):
            bytes.write(Kind.promote)
            bytes.write(id)
            bytes.write(promotion)
        case .seal(let id, let floors):
            bytes.write(Kind.seal)
            bytes.write(id)
            bytes.write(floors)
        case .finish(let id):
            bytes.write(Kind.finish)
            bytes.write(id)
        case .retainPositions(let id):
            bytes.write(Kind.retainPositions)
            bytes.write(id)
        case .releasePositions(let id):
            bytes.write(Kind.releasePositions)
            bytes.write(id)
        case .abandon(let name, let topics, let lastTerm):
            bytes.write(Kind.abandon)
            bytes.write(name)
            bytes.write(topics)
            bytes.write(lastTerm)
        }
    }
}

extension ClusterEvent {
    package init(mirror action: MirrorChange.Action) {
        self = .mirror(MirrorChange(action: action))
    }
}
