// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import ClusterCore
package import Completions
package import Faults
package import HostCore
package import Records

/// An action that the owner of a ``ControlNode`` performs, in the given order.
package enum ControlOutput {
    /// Apply a change to the copy of the view that other threads read.
    case view(ViewChange)
    /// Remove topics from the catalog, and their offsets from the consumer groups.
    case topicsDeleted([ClusterState.Topic])
    case replicas(ReplicaCommand)
    /// Add or update topics in the catalog; their local replicas are open.
    case topicsChanged([AppliedTopic])
    /// Ask the replicas, then pass ``ControlInput/responded(_:_:)``.
    case ask(HostRequest, CorrelationID)
    case metadata(MetadataCommand)
    /// Call a server, possibly this server itself, then pass ``ControlInput/called(_:_:)``.
    case call(UInt32, PeerCallKind, [UInt8], timeout: Duration, CorrelationID)
    /// Run a task on a thread that may wait for the bucket, then pass ``ControlInput/stored(_:_:)``.
    case bucket(BucketTask, CorrelationID)
    /// Send a one-way message.
    case tell([UInt32], PeerNote)
    /// Connect to these servers and refuse the lost servers; all other numbers up to `lastServer`
    /// belong to removed servers.
    case peers([PeerServer], lost: Set<UInt32>, lastServer: UInt32)
    /// The membership file of the data directory was rewritten.
    case membership(StoreMembership)
    case log(ControlNotice)
    /// Run the callback of a request, whose effects on this server are complete.
    case reply(() -> Void)
}

/// A command to this server's replica of the metadata log.
package enum MetadataCommand {
    /// Append a batch as the leader, then pass ``ControlInput/committed(_:_:)`` with the offset after
    /// it.
    ///
    /// - Parameter term: The only term in which it may be appended; `nil` for any.
    case append(BatchBuffer, inTerm: Term?, CorrelationID)
    /// Confirm the leadership, then pass ``ControlInput/committed(_:_:)`` with the high watermark.
    case confirm(CorrelationID)
    /// Raise the log start offset; a failure is ignored.
    case deleteRecords(before: Offset)
    case rebuildIndex(segment: Offset)
}

/// An input of a ``ControlNode``.
///
/// The owner answers each ticket once.
package enum ControlInput: Sendable {
    /// A change of a connection, a note from another server, or a report from the replicas. The
    /// owner has already applied it to its own copy of the view.
    case observed(ViewChange)
    case called(CorrelationID, Result<[UInt8], Fault>)
    case responded(CorrelationID, Result<HostResponse, Fault>)
    case committed(CorrelationID, Result<Offset, Fault>)
    case stored(CorrelationID, Result<any Sendable, Fault>)
}

/// Blocking work on the bucket; it must share no state with the node.
package typealias BucketTask = @Sendable (any Bucket) -> Result<any Sendable, Fault>

/// Pairs an output with the input that answers it.
package struct CorrelationID: Hashable, Sendable {
    let number: UInt64
}

/// A topic with the settings in effect on this server.
package struct AppliedTopic: Sendable {
    package var topic: ClusterState.Topic
    package var settings: EffectiveSettings
}

/// A line for the server's log.
package struct ControlNotice: Sendable {
    package enum Level: Sendable { case debug, notice, warning, error }

    /// An occurrence that the owner can recognize without reading the message.
    package enum Event: Sendable {
        /// A standalone server could not store the terms of a topic that it deletes.
        case unrecordedDeletion
    }

    package var level: Level
    package var message: String
    package var fields: KeyValuePairs<String, String>
    package var event: Event?

    package init(level: Level, message: String, fields: KeyValuePairs<String, String>) {
        self.level = level
        self.message = message
        self.fields = fields
    }
}
