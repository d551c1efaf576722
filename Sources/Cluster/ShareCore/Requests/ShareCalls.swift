// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Completions
package import GroupCore
internal import Records

/// Asks the group's coordinator to load or write the state of a share partition.
///
/// The request is the share partition's key, followed by one of:
/// - to load: 1 (u8), the leader's term (u64), the start offset (i64)
/// - to write: 2 (u8), the state
package struct ShareStateCall: PeerCall, Equatable {
    package typealias Response = ShareStateRequest.Answer

    package static let kind = PeerCallKind.shareState
    package static let timeout = Duration.seconds(5)

    package var key: ShareKey
    package var step: ShareStateRequest.Step

    /// The request for the coordinator.
    package var request: ShareStateRequest {
        ShareStateRequest(groupID: key.group, .step(key.partition, step))
    }
}

extension ShareStateCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        key = try ShareKey(&reader)
        switch try reader.integer(UInt8.self) {
        case 1: step = .load(Term(try reader.integer()), start: Int64(try reader.size()))
        case 2: step = .write(try ShareState(&reader))
        default: throw ByteReader.Malformed()
        }
    }

    package func append(to bytes: inout [UInt8]) {
        key.append(to: &bytes)
        switch step {
        case .load(let term, let start):
            bytes.append(1)
            bytes.appendBigEndian(term.rawValue)
            bytes.appendBigEndian(start)
        case .write(let state):
            bytes.append(2)
            state.append(to: &bytes)
        }
    }
}

/// The coordinator's response to a ``ShareStateCall``.
///
/// It is encoded as Kafka's error code (i16), followed by the state if the call has loaded it.
extension ShareStateRequest.Answer: PeerPayload {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let code = try reader.integer(Int16.self)
        self.init(
            error: code == 0 ? nil : GroupError(rawValue: code) ?? .coordinatorNotAvailable,
            state: reader.isAtEnd ? nil : try ShareState(&reader))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(error?.rawValue ?? 0)
        state?.append(to: &bytes)
    }
}

/// Asks a partition's leader to load a share partition, or to verify its state epoch.
///
/// The request is the share partition's key. The leader calls ``ShareNode/resume(_:)``.
package struct ResumeShareCall: PeerCall, Equatable {
    package static let kind = PeerCallKind.resumeShare
    package static let timeout = Duration.seconds(2)

    package var key: ShareKey

    package init(key: ShareKey) { self.key = key }
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        key = try ShareKey(&reader)
    }

    package func append(to bytes: inout [UInt8]) { key.append(to: &bytes) }
}

/// Asks the leader of a partition of the dead-letter topic to append a batch.
///
/// The fields of the request, in order:
/// - the topic id (u128)
/// - the partition (i32)
/// - the record batch
package struct DeadLettersCall: PeerCall, Equatable {
    package static let kind = PeerCallKind.deadLetters
    package static let timeout = Duration.seconds(10)

    package var target: GroupPartition
    package var batch: [UInt8]
}

extension DeadLettersCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        target = GroupPartition(topicID: try reader.integer(), partition: try reader.integer())
        batch = reader.rest()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(target.topicID)
        bytes.appendBigEndian(target.partition)
        bytes += batch
    }
}
