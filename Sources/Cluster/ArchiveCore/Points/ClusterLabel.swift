// SPDX-License-Identifier: Apache-2.0

/// The settings that a cluster publishes in its bucket folder for other clusters to read.
package struct ClusterLabel: Sendable, Equatable {
    /// The value of the `cluster.name` setting.
    package var name: String
    /// The time between two restore points (`remote.point.interval`), in milliseconds.
    package var interval: Int64

    /// The restore point intervals that parsing accepts, in milliseconds.
    ///
    /// The range includes every value that `remote.point.interval` allows.
    package static let intervals: ClosedRange<Int64> = 1...(7 * 86_400_000)
    /// The first line of the encoded object, which names its format.
    private static let header = "cordwood-label-1"

    package init(name: String, interval: Int64) {
        self.name = name
        self.interval = interval
    }

    /// Parses the ``encoded`` lines; `nil` for any other bytes.
    package init?(_ bytes: [UInt8]) {
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        guard lines.count == 3, lines[0] == Self.header, let interval = Int64(lines[2]),
            Self.intervals ~= interval, lines[1].utf8.allSatisfy({ 0x21...0x7e ~= $0 })
        else { return nil }
        self.init(name: String(lines[1]), interval: interval)
    }

    package var encoded: [UInt8] { Array("\(Self.header)\n\(name)\n\(interval)\n".utf8) }
}
