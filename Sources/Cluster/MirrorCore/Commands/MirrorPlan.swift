// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// The topics and consumer groups that a mirror would copy, and the obstacles to copying them.
package struct MirrorPlan: Sendable {
    /// A topic of the source that the mirror covers, with its size.
    package struct Topic: Sendable {
        package var name: String
        package var partitionCount: Int
        /// The number of offsets in all of the topic's partitions at the source.
        ///
        /// It is `nil` if the source did not report the offsets of some partition.
        package var offsetCount: Int64?
        /// The size of one replica of the topic; `nil` if the source does not report it.
        ///
        /// The source reports sizes only to a client with the Describe permission on the cluster.
        package var bytes: Int64?
        /// The reason why the topic is left out; `nil` if it is copied.
        package var skipReason: String?
        /// The source's topic settings that are not copied, each with the reason.
        package var refusedSettings: [String]
    }

    /// The limit on the combined number of messages in `missingRights` and `warnings`.
    private static let messagesMax = 200

    /// The id of the source cluster.
    package var clusterID: String
    package var topics: [Topic]
    package var inventory = MirrorInventory()
    /// One message for each permission that the source denies.
    package var missingRights: [String] = []
    package var warnings: [String] = []
    /// The sum of the rate limits of the servers that would fetch.
    package var bytesPerSecond: Int64

    /// The estimated duration of the copy at the rate limit; `nil` if a size is unknown.
    package var seconds: Int64? {
        let copied = topics.filter { $0.skipReason == nil }
        guard copied.allSatisfy({ $0.bytes != nil }) else { return nil }
        let bytes = copied.reduce(0.0) { $0 + Double($1.bytes ?? 0) }
        return Int64((bytes / Double(max(1, bytesPerSecond))).rounded(.up))
    }

    mutating func warn(_ message: String?) {
        guard let message, missingRights.count + warnings.count < Self.messagesMax else { return }
        warnings.append(message)
    }

    /// Adds a fault's message to `missingRights` or to `warnings`, unless it is listed already.
    mutating func addProblem(_ fault: Fault?) {
        guard let fault, missingRights.count + warnings.count < Self.messagesMax,
            !(missingRights + warnings).contains(fault.message)
        else { return }
        if fault.code == .accessDenied {
            missingRights.append(fault.message)
        } else {
            warnings.append(fault.message)
        }
    }
}
