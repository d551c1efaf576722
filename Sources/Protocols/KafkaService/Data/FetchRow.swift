// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import KafkaProtocol
internal import Records

/// A partition that a client fetches, with the result of the latest visit.
struct FetchRow: Sendable {
    /// A partition as a request names it.
    struct Key: Hashable, Sendable {
        /// The topic's name; empty in versions that use topic ids.
        var topic: String
        var topicID: KafkaUUID
        var partition: Int32
    }

    /// A partition to fetch, with the client's position.
    struct Item: Sendable {
        var key: Key
        var offset: Int64
        var leaderEpoch: Int32
        var bytesMax: Int
    }

    enum Confirmation: Sendable { case none, underWay, done }

    var item: Item
    /// `nil` unless the client may read it.
    var partition: Partition?
    var errorCode = KafkaErrorCode.none
    /// The fault, if the partition could not be read.
    var fault: Fault?
    var batches: FetchedBatches?
    var highWatermark: Int64 = -1
    var lastStable: Int64 = -1
    var logStart: Int64 = -1
    var isolation = Isolation.uncommitted
    /// The version of the partition's state that these values are from.
    var version: UInt64 = 0
    /// Whether the result stays the same until the partition or the request changes.
    var isIdle = false
    /// Whether records were left out because the response is full.
    var isPassedOver = false
    /// The memory that was refused for the records, in bytes; 0 if none was.
    var shortage = 0
    /// The server from which the client should read instead; `nil` for this one.
    var preferredReplica: Int32?
    /// Whether the other replicas have confirmed that this server leads the partition.
    var confirmation = Confirmation.none

    var byteCount: Int { batches?.byteCount ?? 0 }

    /// Whether more records exist than the response holds, so that waiting is pointless.
    var hasMore: Bool {
        guard let batches, !batches.isEmpty else { return isPassedOver }
        return batches.nextOffset.rawValue < end
    }

    /// The offset at which the client's reads end.
    var end: Int64 { isolation == .committed ? lastStable : highWatermark }

    /// Whether the client has to act on the result at once.
    var isRedirected: Bool { errorCode != .none || preferredReplica != nil }

    /// Finds the partition, if the caller may read it.
    mutating func resolve(_ context: RequestContext) {
        let key = item.key
        let usesIDs = context.apiVersion >= 13
        do throws(Fault) {
            if usesIDs {
                partition = try context.scope.partition(
                    id: TopicID(key.topicID), number: Int(key.partition), for: .read)
            } else {
                partition = try context.scope.partition(key.topic, Int(key.partition), for: .read)
            }
        } catch {
            partition = nil
            fail(error)
            if usesIDs, error.code == .topicNotFound { errorCode = .unknownTopicId }
        }
    }

    /// Sets the row's error.
    mutating func fail(_ fault: Fault) {
        self.fault = fault
        errorCode = KafkaErrorCode(ofFetch: fault)
    }

    /// Adds batches if they fit into the response; the first ones are added whatever their size.
    mutating func take(
        _ found: FetchedBatches, in memory: Reservation, left: inout Int, isFirst: Bool
    ) {
        shortage = found.isEmpty ? memory.takeShortage() : 0
        guard shortage == 0, isFirst || found.byteCount <= left else {
            isPassedOver = true
            // The response is full. Each further partition would read a batch only to drop it.
            if shortage == 0 { left = 0 }
            return
        }
        batches = found
        // The read may have seen a later state of the log than the visit.
        highWatermark = max(highWatermark, found.uncommittedEnd.rawValue)
        if isolation == .committed { lastStable = max(lastStable, found.highWatermark.rawValue) }
        left -= min(left, found.byteCount)
    }
}
