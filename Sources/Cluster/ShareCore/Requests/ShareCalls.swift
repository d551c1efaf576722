// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Completions
package import GroupCore
internal import Records

/// Loads or writes a state at the group's coordinator: the key, then 1, a u64 term and an i64 start
/// offset; or 2 and the state.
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

/// Kafka's error code as an i16, and after a load the state.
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

/// Asks a partition's leader for ``ShareNode/resume(_:)``: the key.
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

/// Appends dead letters at the leader of their partition: a u128 topic id, an i32 partition, the batch.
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
