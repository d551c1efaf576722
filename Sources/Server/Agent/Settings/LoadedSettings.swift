// SPDX-License-Identifier: Apache-2.0

/// Settings with the source of each value.
public struct LoadedSettings: Sendable, Equatable {
    /// The settings.
    public var settings: Settings
    /// Each key's value and source, in the order of the reference page.
    public var entries: [Entry]

    /// One key as `cordwood config show` prints it.
    public struct Entry: Sendable, Equatable {
        /// The key, such as `log.level`.
        public var key: String
        /// The value as it would be written in the file; `***` for a secret.
        public var value: String
        /// The source of the value.
        public var source: SettingSource
    }

    /// Lowers the default of `limits.record` to a small `limits.queue`, which must hold a record.
    mutating func fitRecordLimitToQueue() {
        guard let place = entries.firstIndex(where: { $0.key == "limits.record" }),
            entries[place].source == .defaults
        else { return }
        let limits = settings.limits
        settings.limits.recordBytes = min(limits.recordBytes, max(limits.queueBytes, 4 << 20))
        entries[place].value = SettingText.text(bytes: settings.limits.recordBytes)
    }
}

/// The source of a setting's value.
public enum SettingSource: Sendable, Equatable, CustomStringConvertible {
    case defaults
    case file(path: String, line: Int?)
    case environment(variable: String)
    case flag

    /// A few words for people, such as `cordwood.yaml:3`.
    public var description: String {
        switch self {
        case .defaults: "default"
        case .file(let path, let line?): "\(path):\(line)"
        case .file(let path, nil): path
        case .environment(let variable): "environment \(variable)"
        case .flag: "flag"
        }
    }
}
