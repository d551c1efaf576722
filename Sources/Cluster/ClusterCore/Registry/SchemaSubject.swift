// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A name under which a schema evolves.
package struct SchemaSubject: Sendable, Equatable {
    package struct Version: Sendable, Equatable {
        package let number: Int32
        package let id: Int32
        /// Whether the version is soft-deleted: hidden, while its id stays readable.
        package internal(set) var isDeleted = false
    }

    /// The settings of a subject or of the registry; `nil` stands for the registry's, or the default.
    package struct Settings: Sendable, Equatable {
        package var level: CompatibilityLevel?
        package var normalizes: Bool?
        package var mode: RegistryMode?

        package init(
            level: CompatibilityLevel? = nil, normalizes: Bool? = nil, mode: RegistryMode? = nil
        ) {
            self.level = level
            self.normalizes = normalizes
            self.mode = mode
        }
    }

    package static let nameSizeMax = 255

    /// Compared byte by byte; empty for the registry itself.
    package let name: String
    /// The registry's revision at the subject's last change; 0 if the subject does not exist.
    var revision: UInt64 = 0
    /// Ascending by number.
    package internal(set) var versions: [Version] = []
    package internal(set) var settings = Settings()

    package var liveVersions: [Version] { versions.filter { !$0.isDeleted } }

    package func version(_ number: Int32) -> Version? { versions[range(of: number)].first }

    /// The position of a version, or the empty range at which to insert it.
    func range(of number: Int32) -> Range<Int> {
        let index = versions.partitionPoint { $0.number < number }
        return
            index..<(index < versions.count && versions[index].number == number ? index + 1 : index)
    }

    var isEmpty: Bool { versions.isEmpty && settings == Settings() }

    /// The bytes that the subject counts for.
    var size: Int { isEmpty || name.isEmpty ? 0 : 128 + name.utf8.count + 64 * versions.count }

    func precedes(_ other: String) -> Bool { name.utf8.lexicographicallyPrecedes(other.utf8) }
}

/// The rule for the new versions of a subject; the raw values are stored.
package enum CompatibilityLevel: UInt8, Sendable, CaseIterable {
    case unchecked = 1
    case backward, backwardTransitive, forward, forwardTransitive, full, fullTransitive

    /// The name in Confluent's API.
    package var name: String {
        [
            "NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL",
            "FULL_TRANSITIVE",
        ][Int(rawValue) - 1]
    }

    /// Whether a new version must read the data of earlier ones.
    package var isBackward: Bool {
        self != .unchecked && self != .forward && self != .forwardTransitive
    }
    /// Whether earlier versions must read the data of a new one.
    package var isForward: Bool { rawValue >= Self.forward.rawValue }
    /// Whether all earlier versions count, and not only the latest.
    package var isTransitive: Bool {
        [.backwardTransitive, .forwardTransitive, .fullTransitive].contains(self)
    }
}

/// The changes that a subject takes; the raw values are stored.
package enum RegistryMode: UInt8, Sendable, CaseIterable {
    case readWrite = 1
    case readOnly, `import`

    /// The name in Confluent's API.
    package var name: String { "\(self)".uppercased() }
}

extension SchemaSubject {
    /// Appends the text name, u64 revision, the settings, and the list of versions: i32 number and id,
    /// u8 1 if soft-deleted.
    func append(to bytes: inout [UInt8]) {
        bytes.appendText(name)
        bytes.appendBigEndian(revision)
        settings.append(to: &bytes)
        bytes.appendList(versions) { version, bytes in
            bytes.appendBigEndian(version.number)
            bytes.appendBigEndian(version.id)
            bytes.append(version.isDeleted ? 1 : 0)
        }
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        (name, revision) = (try reader.text(), try reader.integer())
        settings = try Settings(&reader)
        versions = try reader.list { reader throws(ByteReader.Malformed) in
            Version(
                number: try reader.integer(), id: try reader.integer(), isDeleted: try reader.flag()
            )
        }
    }
}

extension SchemaSubject.Settings {
    /// Appends u8 level, normalization (1 off, 2 on) and mode; each is 0 if it is not set.
    func append(to bytes: inout [UInt8]) {
        bytes += [level?.rawValue ?? 0, normalizes.map { $0 ? 2 : 1 } ?? 0, mode?.rawValue ?? 0]
    }

    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let stored = try reader.fixed(3)
        self.init(
            level: CompatibilityLevel(rawValue: stored[0]),
            normalizes: stored[1] == 0 ? nil : stored[1] == 2,
            mode: RegistryMode(rawValue: stored[2]))
        var again: [UInt8] = []
        append(to: &again)
        guard again == stored else { throw ByteReader.Malformed() }
    }
}
