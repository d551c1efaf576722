// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import ClusterCore
package import Completions
package import Faults
package import HostCore
package import Records
package import Replication

/// An action that a ``ControlNode`` asks its runtime to perform; the order of actions matters.
package enum ControlOutput {
    /// Apply a change to the copy of the cluster view that other threads read.
    case view(ViewChange)
    /// Remove deleted topics from the server's topic catalog.
    case topicsDeleted([ClusterState.Topic])
    /// Remove the positions that groups have in deleted topics.
    case positionsObsolete([TopicID])
    /// Send a command to the local replicas.
    case replicas(ReplicaCommand)
    /// Add or update topics in the server's topic catalog.
    ///
    /// The local replicas of these topics are already open.
    case topicsChanged([AppliedTopic])
    /// Send a request to the local replicas, and return the result as
    /// ``ControlInput/replicaResponse(_:_:)``.
    case askReplicas(HostRequest, CorrelationID)
    /// Send a command to the local replica of the metadata log.
    case metadata(MetadataCommand)
    /// Call a server, possibly this server itself, and return the result as
    /// ``ControlInput/peerResponse(_:_:)``.
    case call(UInt32, PeerCallKind, [UInt8], timeout: Duration, CorrelationID)
    /// Run a task on a thread that may block on the bucket, and return the result as
    /// ``ControlInput/bucketResponse(_:_:)``.
    case bucket(BucketTask, CorrelationID)
    /// Send a notification, which gets no response, to the listed servers.
    case notify([UInt32], PeerNotification)
    /// Connect to the listed servers, and refuse the `lost` servers.
    /// A server number up to `lastServer` that is in neither list, and is not this server's
    /// number, belongs to a removed server.
    case peers([PeerServer], lost: Set<UInt32>, lastServer: UInt32)
    /// Take note of the new contents of the data directory's membership file.
    case membership(StoreMembership)
    case log(ControlLogLine)
    /// Run the callback that answers a request.
    ///
    /// By this point, the request has taken full effect on this server.
    case reply(() -> Void)
}

/// A command to this server's replica of the metadata log.
package enum MetadataCommand {
    /// Append a batch as the leader, and return the offset after the batch as
    /// ``ControlInput/metadataResponse(_:_:)``.
    ///
    /// - Parameter term: The only term in which the batch may be appended; `nil` for any term.
    case append(BatchBuffer, inTerm: Term?, claim: ReserveClaim, CorrelationID)
    /// Confirm that the replica is still the leader, and return the high watermark as
    /// ``ControlInput/metadataResponse(_:_:)``.
    case confirm(CorrelationID)
    /// Raise the log start offset; a failure is ignored.
    case deleteRecords(before: Offset)
    /// Rebuild the damaged index of the segment that has this base offset.
    case rebuildIndex(segment: Offset)
}

/// An input of a ``ControlNode``.
///
/// The runtime answers each output that has a correlation id exactly once.
package enum ControlInput: Sendable {
    /// A change of a connection, a message from another server, or a report from the local
    /// replicas.
    ///
    /// The runtime has already applied the change to its own copy of the cluster view.
    case observed(ViewChange)
    /// The response to a ``ControlOutput/call(_:_:_:timeout:_:)``.
    case peerResponse(CorrelationID, Result<[UInt8], Fault>)
    /// The local replicas' response to a ``ControlOutput/askReplicas(_:_:)``.
    case replicaResponse(CorrelationID, Result<HostResponse, Fault>)
    /// The response to a ``MetadataCommand``: for `append`, the offset after the appended batch;
    /// for `confirm`, the high watermark.
    case metadataResponse(CorrelationID, Result<Offset, Fault>)
    /// The result of a ``ControlOutput/bucket(_:_:)`` task.
    case bucketResponse(CorrelationID, Result<any Sendable, Fault>)
}

/// Work that blocks on the bucket.
///
/// The task runs on another thread, and so must share no state with the control node.
package typealias BucketTask = @Sendable (any Bucket) -> Result<any Sendable, Fault>

/// An id that pairs an output of the control node with the input that answers it.
package struct CorrelationID: Hashable, Sendable {
    let number: UInt64
}

/// A topic with the settings in effect on this server.
package struct AppliedTopic: Sendable {
    package var topic: ClusterState.Topic
    package var settings: EffectiveSettings
}

/// A line for the server's log.
package struct ControlLogLine: Sendable {
    package enum Level: Sendable { case debug, notice, warning, error }

    /// A kind of log line that the runtime can recognize without parsing the message.
    package enum Event: Sendable {
        /// A standalone server could not store the Raft terms of a topic that it deletes.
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
