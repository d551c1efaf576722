// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient
internal import LogAPI

/// Copies the settings of one subject, or of the registry, and names those that it cannot.
struct SettingsImport {
    private static let levelNames = ["compatibilityLevel", "compatibility"]
    private static let ruleNames = ["defaultRuleSet", "overrideRuleSet"]

    let source: SourceRegistry
    let client: CordwoodClient
    /// The settings here.
    let own: Cordwood_V1_Subject

    func run(reportingTo report: inout SchemaImport.Report) async throws {
        let label = own.name.isEmpty ? "the registry" : own.name
        let config = try await source.get(own.name.isEmpty ? ["config"] : ["config", own.name])
        let level = config?["compatibilityLevel"]?.asString ?? ""
        if level != (own.isLevelSet ? own.level : "") {
            var request = Cordwood_V1_ConfigureSubjectRequest()
            request.subject = own.name
            request.level = level
            try await client.call(request)
        }
        var wanted = own.options.mapValues { _ in "" }
        for member in config?.asObject ?? []
        where !member.value.isBlank && !Self.levelNames.contains(member.name) {
            wanted[member.name] = member.value.asString ?? member.value.text
        }
        for (name, text) in wanted.sorted(by: <) where text != own.options[name] {
            guard let reason = try await refusal(toSet: name, to: text) else { continue }
            let line = "\(label): the setting \(name) is not carried over: \(reason)"
            if Self.ruleNames.contains(name) {
                report.failures.append(line)
            } else {
                report.notes.append(line)
            }
        }
        // The registry's own mode is IMPORT now. Some sources have no modes, and answer with any error.
        if !own.name.isEmpty,
            let mode = try? await source.get(["mode", own.name])?["mode"]?.asString,
            mode.hasPrefix("READONLY")
        {
            report.notes.append(
                "\(label): the mode \(mode) is not carried over: the subject will take new versions"
            )
        }
    }

    /// Sets an option, or returns the reason why the cluster does not have it.
    private func refusal(toSet name: String, to text: String) async throws -> String? {
        var request = Cordwood_V1_ConfigureSubjectRequest()
        request.subject = own.name
        request.options = [name: text]
        // Servers of earlier releases know only this option, and ignore the others.
        if name == "normalize", let normalizes = Bool(text) { request.normalize = normalizes }
        do {
            let after = try await client.call(request).subject
            let isSet = text.isEmpty || request.hasNormalize || after.options[name] != nil
            return isSet ? nil : "the server has an earlier release"
        } catch {
            guard error.code == .invalidArgument else { throw error }
            return error.message
        }
    }
}
