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
        package var options: [RegistryOption: Bool] = [:]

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

/// A further setting with two values; the raw values are the names in Confluent's API.
///
/// The order of the cases is stored.
package enum RegistryOption: String, Sendable, CaseIterable {
    /// Whether JSON Schemas may gain and lose properties, whatever their other properties may be.
    case isLenient = "compatibilityPolicy"
    /// Whether the metadata of a schema reserves names of fields.
    case validatesFields = "validateFields"
    /// Whether a new version must pass the checks that a stored one need not.
    case validatesNewSchemas = "validateNewSchemas"
    /// Whether rule sets are checked, which holds either way while all are refused.
    case validatesRules = "validateRules"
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
///
/// If an option is set, the mode has 128 added, and one u8 for each option follows (0, 1 off, 2 on).
extension SchemaSubject.Settings: ByteCodable {
    private static let optionsFlag: UInt8 = 128

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        level = try Self.setting(try reader.read())
        normalizes = try Self.readSwitch(from: &reader)
        let last = try reader.read(UInt8.self)
        mode = try Self.setting(last & ~Self.optionsFlag)
        guard last & Self.optionsFlag != 0 else { return }
        for option in RegistryOption.allCases {
            options[option] = try Self.readSwitch(from: &reader)
        }
        guard !options.isEmpty else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(level?.rawValue ?? 0)
        bytes.write(Self.code(of: normalizes))
        bytes.write((mode?.rawValue ?? 0) | (options.isEmpty ? 0 : Self.optionsFlag))
        guard !options.isEmpty else { return }
        for option in RegistryOption.allCases { bytes.write(Self.code(of: options[option])) }
    }

    private enum Switch: UInt8 {
        case off = 1
        case on = 2
    }

    private static func code(of isOn: Bool?) -> UInt8 {
        isOn.map { ($0 ? Switch.on : .off).rawValue } ?? 0
    }

    private static func readSwitch(from reader: inout ByteReader) throws(ByteReader.Malformed)
        -> Bool?
    {
        let value: Switch? = try setting(try reader.read())
        return value.map { $0 == .on }
    }

    private static func setting<Value: RawRepresentable<UInt8>>(_ code: UInt8)
        throws(ByteReader.Malformed) -> Value?
    {
        code == 0 ? nil : try Value(rawValue: code).orMalformed()
    }
}
