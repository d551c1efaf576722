// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// A reset of a group whose new offsets have been looked up, but are not committed yet.
package struct PreparedReset: Sendable {
    /// The offsets in one topic, by partition.
    struct Topic: Sendable {
        let id: TopicID
        var offsets: [OffsetReset]
    }

    let group: String
    let isShare: Bool
    /// Ascending by name.
    let topics: [Topic]

    /// The offsets before and after the reset, by topic and partition.
    package var offsets: [OffsetReset] { topics.flatMap(\.offsets) }
}
