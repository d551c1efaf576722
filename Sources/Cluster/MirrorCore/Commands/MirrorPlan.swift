// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// The things that a mirror would copy, and those that it cannot.
package struct MirrorPlan: Sendable {
    package struct Topic: Sendable {
        package var name: String
        package var partitionCount: Int
        /// The offsets between the starts and the ends of its partitions; `nil` if some are not known.
        package var offsetCount: Int64?
        /// The size of one replica; `nil` without Describe on the source's cluster.
        package var bytes: Int64?
        /// The reason why the topic is left out; `nil` if it is copied.
        package var obstacle: String?
        /// The settings that do not carry over, each with its reason.
        package var refusedSettings: [String]
    }

    package struct Group: Sendable {
        package var id: String
        /// The partitions of the copied topics in which it has an offset.
        package var partitionCount: Int
    }

    package var clusterID: String
    package var topics: [Topic]
    package var groups: [Group] = []
    /// The rights that the source does not grant, as sentences.
    package var missingRights: [String] = []
    package var warnings: [String] = []
    /// The sum of the servers' rates.
    package var bytesPerSecond: Int64

    /// The seconds that the copy takes at the rate; `nil` without sizes.
    package var seconds: Int64? {
        let copied = topics.filter { $0.obstacle == nil }
        guard copied.allSatisfy({ $0.bytes != nil }) else { return nil }
        return Int64(
            (copied.reduce(0.0) { $0 + Double($1.bytes ?? 0) } / Double(max(1, bytesPerSecond)))
                .rounded(.up))
    }

    mutating func note(_ fault: Fault?) {
        guard let fault, missingRights.count + warnings.count < 200,
            !(missingRights + warnings).contains(fault.message)
        else { return }
        if fault.code == .accessDenied {
            missingRights.append(fault.message)
        } else {
            warnings.append(fault.message)
        }
    }
}
