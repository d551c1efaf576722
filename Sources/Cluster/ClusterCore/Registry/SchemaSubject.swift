// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A name under which a schema evolves.
package struct SchemaSubject: Sendable, Equatable {
    package struct Version: Sendable, Equatable {
        package let number: Int32
        package let id: Int32
        /// Whether the version is soft-deleted: hidden, while its id stays readable.
        package internal(set) var isDeleted = false
    }

    /// The settings of a subject or of the registry; a `nil` setting inherits the registry's value or the default.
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

    /// The subject's share of the registry's size limit, in bytes.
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

    /// Whether a new version must read the data of earlier versions.
    package var isBackward: Bool {
        self != .unchecked && self != .forward && self != .forwardTransitive
    }
    /// Whether earlier versions must read the data of a new version.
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

// MARK: - Bytes

/// The text name, a u64 revision, the settings, and the list of versions.
extension SchemaSubject: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        name = try reader.read()
        revision = try reader.read()
        settings = try reader.read()
        versions = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(name)
        bytes.write(revision)
        bytes.write(settings)
        bytes.write(versions)
    }
}

/// An i32 number, an i32 id, and u8 1 if the version is soft-deleted.
extension SchemaSubject.Version: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        number = try reader.read()
        id = try reader.read()
        isDeleted = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(number)
        bytes.write(id)
        bytes.write(isDeleted)
    }
}

/// Three u8: level, normalization (1 off, 2 on) and mode; each is 0 if it is not set.
extension SchemaSubject.Settings: ByteCodable {
    private enum Normalization: UInt8 {
        case off = 1
        case on = 2
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        level = try Self.readSetting(CompatibilityLevel.self, from: &reader)
        normalizes = try Self.readSetting(Normalization.self, from: &reader).map { $0 == .on }
        mode = try Self.readSetting(RegistryMode.self, from: &reader)
    }

    package func append(to bytes: inout [UInt8]) {
        let normalization: Normalization? = normalizes.map { $0 ? .on : .off }
        bytes.write(level?.rawValue ?? 0)
        bytes.write(normalization?.rawValue ?? 0)
        bytes.write(mode?.rawValue ?? 0)
    }

    private static func readSetting<Value: RawRepresentable<UInt8>>(
        _ type: Value.Type, from reader: inout ByteReader
    ) throws(ByteReader.Malformed) -> Value? {
        let code = try reader.read(UInt8.self)
        return code == 0 ? nil : try Value(rawValue: code).orMalformed()
    }
}
