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
    private enum StepKind: UInt8, ByteCodable {
        case load = 1
        case write = 2
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        key = try reader.read()
        switch try reader.read(StepKind.self) {
        case .load:
            step = .load(try reader.read(), start: try reader.readNonNegative(Int64.self))
        case .write:
            step = .write(try reader.read())
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(key)
        switch step {
        case .load(let term, let start):
            bytes.write(StepKind.load)
            bytes.write(term)
            bytes.write(start)
        case .write(let state):
            bytes.write(StepKind.write)
            bytes.write(state)
        }
    }
}

/// The coordinator's response to a ``ShareStateCall``.
///
/// It is encoded as Kafka's error code (i16). After a successful load, the state follows.
extension ShareStateRequest.Answer: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let code = try reader.read(Int16.self)
        self.init(
            error: code == 0 ? nil : GroupError(rawValue: code) ?? .coordinatorNotAvailable,
            state: try reader.readTrailing(ShareState.self))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(error?.rawValue ?? 0)
        bytes.write(trailing: state)
    }
}

/// Asks a partition's leader to load a share partition, or to verify its state epoch.
///
/// The request is the share partition's key. The leader calls ``ShareNode/loadOrVerifyState(of:)``.
package struct ResumeShareCall: PeerCall, Equatable {
    package static let kind = PeerCallKind.resumeShare
    package static let timeout = Duration.seconds(2)

    package var key: ShareKey

    package init(key: ShareKey) { self.key = key }
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        key = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(key) }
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
        target = GroupPartition(topicID: try reader.read(), partition: try reader.read())
        batch = reader.rest()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(target.topicID)
        bytes.write(target.partition)
        bytes += batch
    }
}
