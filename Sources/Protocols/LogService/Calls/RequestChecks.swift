// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import LogAPI

/// Validation of request fields.
enum RequestChecks {
    /// Rejects invalid topic names, so that "invalid" and "not found" are different errors.
    static func topicName(_ name: String) throws(Fault) {
        guard !name.isEmpty else { throw Fault(.invalidArgument, "the topic name is missing") }
        try TopicName.check(name)
    }

    /// Rejects an empty group name.
    static func groupName(_ name: String) throws(Fault) {
        guard !name.isEmpty else { throw Fault(.invalidArgument, "the group name is missing") }
    }

    /// Returns the partition that a request names, for an operation on its topic.
    static func partition(
        _ message: Cordwood_V1_TopicPartition, in scope: RequestScope, for operation: Operation
    ) throws(Fault) -> Partition {
        try topicName(message.topic)
        guard message.partition >= 0 else {
            throw Fault(.invalidArgument, "partition \(message.partition) is negative")
        }
        return try scope.partition(message.topic, Int(message.partition), for: operation)
    }
}
