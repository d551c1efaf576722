// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import ClusterCore
package import Faults

/// The content of `topic.defaults`: the topic defaults that a standalone server has last applied.
///
/// ```
/// cordwood-topic-defaults-1    the header
/// NAME=VALUE                   one line for each default
/// CHECKSUM                     the CRC32C of the preceding lines without newlines, in decimal
/// ```
///
/// Earlier releases ignore the file, so it does not prevent a downgrade.
package struct TopicDefaultsFile {
    /// The last applied defaults; `nil` if the directory is new, was written by an earlier release,
    /// or has lost the file.
    package let defaults: TopicDefaults?

    static let fileName = "topic.defaults"
    private static let header = "cordwood-topic-defaults-1"

    package init(_ defaults: TopicDefaults?) { self.defaults = defaults }

    /// Reads the file.
    package init(in directory: DataDirectory) throws(Fault) {
        let file = LineFile(Self.fileName, in: directory.path, on: directory.fileSystem)
        self = try file.read(as: Self.init(lines:)) ?? TopicDefaultsFile(nil)
    }

    init?(lines: [Substring]) {
        let lines = lines.map(String.init)
        guard lines.first == Self.header, lines.last == Self.checksum(of: lines.dropLast()) else {
            return nil
        }
        let entries = lines.dropFirst().dropLast().map { line in
            let name = line.prefix { $0 != "=" }
            return TopicOverride(name: String(name), value: String(line.dropFirst(name.count + 1)))
        }
        defaults = entries.isEmpty ? nil : TopicDefaults(entries: entries)
    }

    var lines: [String] {
        let lines = [Self.header] + (defaults?.entries ?? []).map { "\($0.name)=\($0.value)" }
        return lines + [Self.checksum(of: lines[...])]
    }

    /// Replaces the file.
    package func write(in directory: DataDirectory) throws(Fault) {
        try directory.write(lines, to: Self.fileName)
    }

    private static func checksum(of lines: ArraySlice<String>) -> String {
        "\(CRC32C.checksum(Array(lines.joined().utf8)))"
    }
}
