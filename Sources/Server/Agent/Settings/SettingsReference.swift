// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// Prints the documentation of all settings from the ``SettingsTable``.
public enum SettingsReference {
    /// All keys, in the order of the reference page.
    public static var keys: [String] { sections.flatMap(\.definitions).map(\.key) }

    private static let sections = SettingsTable.sections + NamedSection.all.map(\.reference)

    /// A complete file with each key's meaning, range and default.
    public static func exampleYAML(defaults: Settings = Settings()) -> String {
        var lines = [
            "# Every setting of a Cordwood server with its default.",
            "# Flags and CORDWOOD_* environment variables override this file.",
            "# For example, CORDWOOD_LOG_LEVEL overrides log.level.",
        ]
        var open: [String] = []
        for section in SettingsTable.sections {
            lines += ["", "# --- \(section.title) ---"]
            for definition in section.definitions {
                let words = path(of: definition.key)
                let parents = Array(words.dropLast())
                let shared = zip(open, parents).prefix { $0 == $1 }.count
                lines.append("")
                for depth in shared..<max(shared, parents.count) {
                    lines.append("\(indent(depth))\(parents[depth]):")
                }
                open = parents
                let margin = indent(parents.count)
                lines += wrap(definition.about, width: 88 - margin.count)
                    .map { "\(margin)# \($0)" }
                lines.append("\(margin)# \(definition.variable): \(definition.range)")
                let value = yaml(definition.defaultText(in: defaults))
                lines.append("\(margin)\(words[words.count - 1]): \(value)")
            }
        }
        // Comments only: none of these exists by default.
        for section in NamedSection.all.map(\.reference) {
            lines += ["", "# --- \(section.title) ---"]
            for definition in section.definitions {
                lines += [""] + wrap(definition.about, width: 88).map { "# \($0)" }
                lines.append("# \(definition.variable): \(definition.range)")
                lines.append("# \(definition.key): \(yaml(definition.read(defaults)))")
            }
        }
        return lines.joined(separator: "\n") + "\n"
    }

    /// The page `docs/reference/settings.md`.
    public static func markdown() -> String {
        let defaults = Settings()
        let development = Settings.development
        var lines = [
            "<!-- Written by `cordwood config reference`; change the table in "
                + "Sources/Server/Agent/Settings instead. -->",
            "# Settings",
            "",
            "Settings are read from these sources, highest precedence first: command-line flags,",
            "`CORDWOOD_*` environment variables, the YAML file, the defaults.",
            "`cordwood config show` shows each value's source; `cordwood config example` prints a complete file.",
            "",
            "`cordwood config check` runs the startup checks without changing anything: keys, values, addresses,",
            "certificates, key files, Casbin files and the location of the data directory, but not the logs in",
            "it. It also fetches the keys of each token issuer. Run it on the server's machine, as the",
            "server's user. A port in use, an unreachable issuer and a data directory",
            "that this user cannot write are warnings. `cordwood cluster status` reports settings that",
            "conflict between servers; see [the cluster guide](../guides/cluster.md#settings-that-must-agree).",
            "",
            "Sizes are written `512B`, `64KiB`, `1.5GiB` or `2Gi` (`KB`, `MB`, `GB` or `K`, `M`, `G` are powers",
            "of 1000), durations `250ms`, `10s`, `15m`, `12h`, `7d` or `1h30m`. Numbers may have an exponent, as",
            "Helm writes them: `6.048e+08`. A listening address `:9092` means `0.0.0.0:9092`. Variables such as",
            "`${HOST}` are not expanded. In the file, keys",
            "may be nested or written with dots: `log: {level: debug}` is `log.level: debug`. A path that",
            "begins with `~/` is relative to the home directory of the server's user.",
            "",
            "On SIGHUP `cordwood serve` reloads the file and applies the settings that are marked",
            "\"Reloaded on SIGHUP\". Open Kafka connections keep their settings. The log lists the settings",
            "that changed and those that require a restart. If the file is invalid, no setting changes.",
        ]
        for section in sections {
            lines += ["", "## \(section.title)"]
            for definition in section.definitions {
                let value = definition.defaultText(in: defaults)
                let other = definition.defaultText(in: development)
                let note = value == other ? "" : "; `\(other)` with `cordwood dev`"
                lines += [
                    "", "### `\(definition.key)`", "",
                ]
                lines += wrap(definition.about, width: 96)
                lines += [
                    "", "- Valid values: \(definition.range)",
                    "- Default: \(value.isEmpty ? "empty" : "`\(value)`")\(note)",
                    "- Variable: `\(definition.variable)`",
                ]
                if definition.isReloaded { lines.append("- Reloaded on SIGHUP") }
                if definition.isShared {
                    lines.append("- Must be equal on all servers of a cluster")
                }
            }
        }
        lines += topicLines
        return lines.joined(separator: "\n") + "\n"
    }

    /// The section about the settings of a single topic.
    private static var topicLines: [String] {
        let all = TopicSettingDefinition.all
        return [
            "", "## Settings of a topic", "",
            "A topic uses the default of each setting unless `cordwood topic create` or `cordwood topic config`",
            "overrides it. A standalone server reads the defaults from `topics.default.*`. A cluster stores the",
            "defaults of the server that bootstraps it; `cordwood topic defaults` changes them. Values are stored and",
            "reported as plain numbers of bytes or milliseconds.",
        ] + table(of: all.filter(\.hasEffect)) + ignoredLines + fixedLines
    }

    private static var ignoredLines: [String] {
        [
            "",
            "The following settings tune Kafka's internals and have no effect. They are stored and reported, so",
            "that topic definitions need no changes.",
        ] + table(of: TopicSettingDefinition.all.filter { !$0.hasEffect && !$0.isFixed })
    }

    private static var fixedLines: [String] {
        [
            "",
            "The following Kafka settings accept only their default, because the server does not implement the",
            "behavior of other values.",
        ] + table(of: TopicSettingDefinition.all.filter(\.isFixed))
    }

    private static func table(of definitions: [TopicSettingDefinition]) -> [String] {
        ["", "| setting | valid values | default | description |", "| --- | --- | --- | --- |"]
            + definitions.map { definition in
                let value =
                    definition.defaultValue == "\(Int64.max)"
                    ? definition.defaultValue : definition.readableValue(in: TopicSettings())
                return "| `\(definition.name)` | \(definition.range) | "
                    + "\(value.isEmpty ? "empty" : "`\(value)`") | \(definition.description) |"
            }
    }

    /// The parts of a key by nesting level; a topic's settings keep Kafka's names with their dots.
    private static func path(of key: String) -> [String] {
        guard key.hasPrefix(SettingsTable.topicPrefix) else {
            return key.split(separator: ".").map(String.init)
        }
        return ["topics", "default", String(key.dropFirst(SettingsTable.topicPrefix.count))]
    }

    private static func indent(_ depth: Int) -> String {
        String(repeating: "  ", count: depth)
    }

    /// Formats a value as a YAML scalar that is read back as the same text.
    ///
    /// Of the values in the table, only empty ones and those that begin with punctuation need
    /// quotes.
    private static func yaml(_ value: String) -> String {
        let isPlain =
            value.first.map { $0.isLetter || $0.isNumber || $0 == "/" || $0 == "-" } ?? false
        return isPlain ? value : "\"\(value)\""
    }

    private static func wrap(_ text: String, width: Int) -> [String] {
        var lines: [String] = []
        var line = ""
        for word in text.split(separator: " ") {
            if !line.isEmpty, line.count + 1 + word.count > width {
                lines.append(line)
                line = ""
            }
            line += line.isEmpty ? String(word) : " \(word)"
        }
        if !line.isEmpty { lines.append(line) }
        return lines
    }
}
