// SPDX-License-Identifier: Apache-2.0

/// The settings of a ``MirrorNode``.
package struct MirrorSettings: Sendable, Equatable {
    /// The settings `mirror.sources.NAME.*` that do not concern connections.
    package struct Source: Sendable, Equatable {
        /// The bytes a second that this server fetches.
        package var bytesPerSecond = 100 << 20
        /// The size that one fetch asks for, in bytes.
        package var fetchBytes = 8 << 20
        /// The milliseconds between two readings of topics and their settings.
        package var topicInterval: Int64 = 30_000
        /// The milliseconds between two imports of committed offsets.
        package var offsetInterval: Int64 = 5000

        package init() {}
    }

    package var sources: [String: Source] = [:]
    /// The highest `max.message.bytes` that is copied.
    package var messageBytesLimit = 64 << 20
    /// The milliseconds for which a source's ends have to stay the same before a promotion.
    package var quietTime: Int64 = 5000

    package init() {}
}
