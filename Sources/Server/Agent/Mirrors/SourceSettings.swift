// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Encryption
internal import MirrorCore
internal import Sasl

/// The settings `mirror.sources.NAME.*`: a cluster that mirrors can copy from.
struct SourceSettings: Sendable, Equatable {
    static let keyPrefix = "mirror.sources."

    let name: String
    var bootstrap: [SourceAddress] = []
    /// `nil` for TLS if it has a file.
    var isTLSEnabled: Bool?
    var tlsFiles = TLSFiles()
    /// `nil` for no login.
    var mechanism: SaslMechanism?
    var user = ""
    var passwordFile = ""
    /// The SASL extensions of OAUTHBEARER.
    var extensions: [SaslExtension] = []
    var tokenFile = ""
    var issuerURL = ""
    var scope = ""
    var audience = ""
    var issuerAuthorities = ""
    var bytesPerSecond = MirrorSettings.Source().bytesPerSecond
    var topicInterval = Duration.milliseconds(MirrorSettings.Source().topicInterval)
    var offsetInterval = Duration.milliseconds(MirrorSettings.Source().offsetInterval)

    var usesTLS: Bool { isTLSEnabled ?? (tlsFiles != TLSFiles()) }

    /// The full key of one of the settings, such as `bootstrap`.
    func key(_ setting: String) -> String { "\(Self.keyPrefix)\(name).\(setting)" }
}

extension Settings {
    /// The settings of a source; the defaults for an unknown name.
    subscript(source name: String) -> SourceSettings {
        get { sources.first { $0.name == name } ?? SourceSettings(name: name) }
        set {
            sources = (sources.filter { $0.name != name } + [newValue]).sorted { $0.name < $1.name }
        }
    }

    /// The bytes of `memory.mirrors`; 0 without a source.
    var mirrorBytes: Int {
        guard !sources.isEmpty else { return 0 }
        return mirrorMemory ?? optionalShare
    }

    /// The part of `memory.mirrors` that each source has.
    var bytesPerSource: Int { mirrorBytes / max(1, sources.count) }

    /// The settings of the broker's mirrors.
    var mirrors: MirrorSettings {
        var mirrors = MirrorSettings()
        for source in sources {
            var values = MirrorSettings.Source()
            values.bytesPerSecond = source.bytesPerSecond
            values.fetchBytes = min(values.fetchBytes, max(1, bytesPerSource / 8))
            values.topicInterval = source.topicInterval.milliseconds
            values.offsetInterval = source.offsetInterval.milliseconds
            mirrors.sources[source.name] = values
        }
        return mirrors
    }
}
