// SPDX-License-Identifier: Apache-2.0

/// The settings of a ``MirrorNode``.
package struct MirrorSettings: Sendable, Equatable {
    /// The settings of one source, `mirror.sources.NAME.*`, except for its connection settings.
    package struct Source: Sendable, Equatable {
        /// The rate limit for this server's fetches from the source.
        package var bytesPerSecond = 100 << 20
        /// The `max_bytes` of a fetch request.
        package var fetchBytes = 8 << 20
        /// The milliseconds between two reads of the source's topics and their settings.
        package var topicInterval: Int64 = 30_000
        /// The milliseconds between two imports of committed offsets, and between two records of
        /// the source's ends.
        package var offsetInterval: Int64 = 5000

        package init() {}
    }

    package var sources: [String: Source] = [:]
    /// This cluster's id as Kafka's clients see it, which no source may have.
    package var ownClusterID: String?
    /// The highest `max.message.bytes` that a mirrored topic copies from the source.
    package var messageBytesLimit = 64 << 20
    /// The prefix that the dead-letter topic of an imported share group must have.
    package var deadLetterPrefix = ""
    /// The milliseconds for which the source's offsets must not change before a promotion.
    package var promotionQuietTime: Int64 = 5000

    package init() {}
}
