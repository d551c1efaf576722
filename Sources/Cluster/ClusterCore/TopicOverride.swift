// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Faults

/// A setting that was set for one topic.
public struct TopicOverride: Sendable, Equatable {
    public var name: String
    public var value: String

    /// An override with these values.
    public init(name: String, value: String) {
        self.name = name
        self.value = value
    }
}

extension [TopicOverride] {
    /// The overrides for a message, such as `retention.ms=1000, segment.ms=2000`.
    public var text: String { map { "\($0.name)=\($0.value)" }.joined(separator: ", ") }

    /// These overrides after setting some and resetting others, sorted by name.
    ///
    /// New values are in their plain form.
    ///
    /// - Throws: ``Faults/ErrorCode/unknownSetting``, ``Faults/ErrorCode/invalidSetting``.
    public func changed(
        set: [TopicOverride], reset: [String]
    ) throws(Fault) -> [TopicOverride] {
        var trial = TopicSettings()
        // A stored setting that this release does not know can be reset.
        for name in reset
        where trial.value(of: name) == nil && !contains(where: { $0.name == name }) {
            // Throws an error that lists the valid names.
            try trial.set(name, to: "")
        }
        for override in set { try trial.set(override.name, to: override.value) }
        return merged(set: TopicSettingDefinition.normalized(set), reset: reset)
    }

    /// These overrides after a change, without checks of names and values.
    ///
    /// The last of several values for one name counts.
    func merged(set: [TopicOverride], reset: [String] = []) -> [TopicOverride] {
        var result = self.filter { !reset.contains($0.name) }
        for override in set {
            result.removeAll { $0.name == override.name }
            result.append(override)
        }
        return result.sorted { $0.name < $1.name }
    }
}

// MARK: - Bytes

// A list of settings has a u16 count. `TopicOverride` is not `ByteCodable`, so that such a list cannot
// be written with the usual u32 count by mistake.

extension ByteReader {
    /// Reads a u16 count and as many pairs of texts: name, value.
    mutating func readSettings() throws(Malformed) -> [TopicOverride] {
        try list(UInt16.self) { reader throws(Malformed) in
            TopicOverride(name: try reader.read(), value: try reader.read())
        }
    }
}

extension [UInt8] {
    mutating func write(settings: [TopicOverride]) {
        write(UInt16(settings.count))
        for setting in settings {
            write(setting.name)
            write(setting.value)
        }
    }
}
