// SPDX-License-Identifier: Apache-2.0

/// The difference between an item's own settings and those of the file.
struct SettingsChange: Sendable, Equatable {
    let kind: SettingKind
    let before: [String: String]
    var set: [String: String]
    /// Sorted.
    var reset: [String]
    /// The own settings that stay although the file does not have them, sorted.
    let unlisted: [String]

    /// Compares settings.
    ///
    /// - Parameter prunes: Whether settings that the file does not have are reset.
    init(
        _ kind: SettingKind, from before: [String: String], to wanted: ClusterFile.Settings,
        prunes: Bool
    ) {
        self.kind = kind
        self.before = before
        let others = before.keys.filter { wanted.values[$0] == nil }.sorted()
        set = wanted.values.filter { before[$0.key] != $0.value }
        reset = others.filter { prunes || wanted.resets.contains($0) }
        unlisted = others.filter { !prunes && !wanted.resets.contains($0) }
    }

    var isEmpty: Bool { self.set.isEmpty && reset.isEmpty }

    /// The own settings after the change.
    var after: [String: String] {
        before.filter { !reset.contains($0.key) }.merging(set) { $1 }
    }

    /// A line for each setting, such as `retention.ms: 7d -> 30d`.
    var lines: [String] {
        (set.keys + reset).sorted().map { name in
            guard before[name] != nil || set[name] != nil else { return "\(name): the new default" }
            return "\(name): \(text(before[name], of: name)) -> \(text(set[name], of: name))"
        }
    }

    private func text(_ value: String?, of name: String) -> String {
        guard let value else { return ClusterFile.Settings.resetWord }
        return value.isEmpty ? "''" : kind.readable(value, of: name)
    }
}
