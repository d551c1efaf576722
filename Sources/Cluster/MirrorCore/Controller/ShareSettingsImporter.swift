// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults

/// Copies the settings of a source's share groups.
///
/// A value that was set in this cluster wins. The inventory names each setting that still differs,
/// so a setting that cannot be read or stored does not fail an import.
final class ShareSettingsImporter {
    private let context: MirrorContext
    /// The source's settings of each group at the last import, which tell copied values from the
    /// values that an operator has set here.
    private var lastSeen: [[UInt8]: [GroupConfigKey: String]] = [:]

    init(_ context: MirrorContext) { self.context = context }

    /// Copies the settings of one group.
    ///
    /// - Parameter overwrites: Whether the source's values also replace values that were set here.
    func copy(
        of group: SourceGroupReader.Group, from source: SourceGroupReader, overwrites: Bool,
        then completion: @escaping Completion<Void>
    ) {
        source.readSettings(of: group) { [self] result in
            guard case .success(let settings) = result else { return completion(.success(())) }
            let id = Array(group.id.utf8)
            let configs = context.state.groupConfigs
            let changes = settings.differences(from: configs, of: group.id).filter { change in
                let own = configs.text(change.key, of: group.id)
                return overwrites || own == nil || own == lastSeen[id]?[change.key]
            }
            // Only groups with settings here need an entry, and the state limits their number.
            let hasSettings = GroupConfigKey.allCases.contains {
                configs.text($0, of: group.id) != nil
            }
            lastSeen[id] = hasSettings || !changes.isEmpty ? settings.values : nil
            // The dead-letter topic may not exist yet, which must not hold back the other settings.
            let parts = [
                changes.filter { $0.key != .deadLetterTopic },
                changes.filter { $0.key == .deadLetterTopic },
            ]
            forEach(parts.filter { !$0.isEmpty }, then: completion) { [self] part, done in
                let values = Dictionary(
                    uniqueKeysWithValues: part.map { ($0.key.rawValue, $0.source) })
                configure(group.id, values) { _ in done(.success(())) }
            }
        }
    }

    private func configure(
        _ group: String, _ values: [String: String], then completion: @escaping Completion<Void>
    ) {
        let prefix = context.settings.deadLetterPrefix
        context.host.runOnControlPlane(
            { node, done throws(Fault) in
                node.groups.configure(
                    try GroupConfigChange(group: group, set: values, reset: []),
                    // The change has no setting of consumer groups, so any valid pair will do.
                    defaults: { $0.shareDefault ?? ($0 == .sessionTimeout ? "\(Int32.max)" : "0") },
                    deadLetterPrefix: prefix, validateOnly: false, then: done)
            }, then: completion)
    }
}
