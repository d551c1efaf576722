// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import ClusterCore
package import Completions
package import Records

/// Asks the controller to commit a metadata event.
///
/// The request has the request id, followed by the event.
package struct CommitEventCall: PeerCall {
    /// The result of a committed event: the offset after the event (i64), and the event's outcome.
    package struct Response: ByteCodable {
        var end: Offset
        var outcome: ClusterOutcome
    }

    package static let kind = PeerCallKind.change
    package static let timeout = Duration.seconds(5)

    var request: ClusterEvent.RequestID
    var event: ClusterEvent
}

extension CommitEventCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        request = try reader.read()
        event = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(request)
        bytes.write(event)
    }
}

extension CommitEventCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        end = try reader.read()
        outcome = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(end)
        bytes.write(outcome)
    }
}

/// Asks a server to respond once the metadata events before an offset have taken effect on its
/// replicas.
///
/// The request is that offset (i64).
package struct AwaitMetadataCall: PeerCall {
    package static let kind = PeerCallKind.follow
    package static let timeout = Duration.seconds(30)

    var end: Offset
}

extension AwaitMetadataCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        end = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(end) }
}

/// Asks the controller to confirm that it still leads, and to return the offset after all committed
/// events.
package struct CommittedOffsetCall: PeerCall, EmptyPayload {
    package typealias Response = Offset

    package static let kind = PeerCallKind.committed
    package static let timeout = Duration.seconds(5)

    package init() {}
}

/// Asks the controller to change the topic defaults.
///
/// The request is encoded as a `configure` event with the topic id 0. The response is an offset of
/// the metadata log after the change.
package struct TopicDefaultsCall: PeerCall {
    package typealias Response = Offset

    package static let kind = PeerCallKind.defaults
    package static let timeout = Duration.seconds(10)

    /// The topic defaults to set.
    var set: [TopicOverride]
    /// The names of the topic defaults to restore to their built-in values.
    var reset: [String]
}

extension TopicDefaultsCall {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        guard case .topic(.configure(_, let set, let reset)) = try reader.read(ClusterEvent.self)
        else {
            throw ByteReader.Malformed()
        }
        self.init(set: set, reset: reset)
    }

    package func append(to bytes: inout [UInt8]) {
        let id = TopicID(high: 0, low: 0)
        bytes.write(ClusterEvent.topic(.configure(id: id, set: set, reset: reset)))
    }
}

/// Asks a member to admit a new server to the cluster.
///
/// The request has:
///
/// - the size of the following event (u32)
/// - an `admit` event, with the new server's data directory id and name
/// - a `start` event, with the new server's addresses and feature level
package struct AdmitCall: PeerCall {
    /// The cluster's state after the admission, which includes the new server's number.
    ///
    /// The state is encoded as a snapshot event.
    package struct Response: ByteCodable {
        package var state: ClusterState
    }

    package static let kind = PeerCallKind.admit
    /// The timeout of the call.
    ///
    /// The timeout exceeds the time for which the called member waits for a controller.
    package static let timeout = Duration.seconds(15)

    /// The id of the new server's data directory.
    var store: StoreID
    var name: String
    /// The addresses, feature level and other properties with which the new server has started.
    var start: ServerStart

    package init(store: StoreID, name: String, start: ServerStart) {
        self.store = store
        self.name = name
        self.start = start
        // Leave out the named listeners, since the cluster's feature level is not known yet. The
        // server registers them once it is a member.
        self.start.namedListeners = []
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let admission = try ClusterEvent(reader.readSized()).orMalformed()
        guard case .server(.admit(let store, let name, _)) = admission,
            case .server(.start(_, let start)) = try reader.read(ClusterEvent.self)
        else { throw ByteReader.Malformed() }
        self.init(store: store, name: name, start: start)
    }

    package func append(to bytes: inout [UInt8]) {
        let admission = ClusterEvent.server(.admit(store: store, name: name, silent: nil))
        bytes.write(sized: admission.encoded)
        bytes.write(ClusterEvent.server(.start(0, start)))
    }
}

extension AdmitCall.Response {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        guard case .state(let state) = try reader.read(ClusterEvent.self) else {
            throw ByteReader.Malformed()
        }
        self.state = state
    }

    package func append(to bytes: inout [UInt8]) { bytes.write(ClusterEvent.state(state)) }
}

/// Asks a server for its status report.
package struct StatusReportCall: PeerCall, EmptyPayload {
    package struct Response: ByteCodable {
        package var report: ServerReport

        package init(_ report: ServerReport) { self.report = report }

        package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
            report = try reader.read()
        }

        package func append(to bytes: inout [UInt8]) { bytes.write(report) }
    }

    package static let kind = PeerCallKind.report
    /// The timeout of the call, which is short because an operator may be waiting for the reports.
    package static let timeout = Duration.milliseconds(900)

    package init() {}
}
