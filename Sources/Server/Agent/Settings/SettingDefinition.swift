// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import Logging

/// The place of a value in ``Settings``.
typealias SettingPath<Value> = any WritableKeyPath<Settings, Value> & Sendable

/// The definition of a key: its meaning, its valid values and its place in ``Settings``.
struct SettingDefinition: Sendable {
    /// The error for an invalid value: the expected ones, such as `a size of 1KiB to 1GiB`.
    struct Mismatch: Error, Equatable {
        var expected: String
    }

    /// The key, such as `listen.grpc.address`.
    let key: String
    /// The valid values, such as `size, 1KiB to 1GiB`.
    let range: String
    /// The key's meaning, and reasons to change it, in full sentences.
    let about: String
    /// Whether the value must not be shown.
    let isSecret: Bool
    /// Whether the file may give a list, which is read as values separated by commas.
    let takesList: Bool
    /// Whether `~` at the beginning stands for the user's home.
    let isPath: Bool
    /// Whether a running server applies a new value at SIGHUP.
    private(set) var isReloaded = false
    /// Whether the cluster's status compares the value between servers.
    private(set) var isShared = false
    /// The part of `memory.limit` that `auto`, the default, stands for; `nil` for other keys.
    private(set) var share: MemoryShare?
    /// Returns the value as text.
    let read: @Sendable (Settings) -> String
    /// Parses a text and sets the value.
    let write: @Sendable (String, inout Settings) throws(Mismatch) -> Void
    /// Copies the value from the first settings to the second.
    let copy: @Sendable (Settings, inout Settings) -> Void

    /// The environment variable that sets the key.
    var variable: String {
        "CORDWOOD_"
            + String(
                key.uppercased().map { character in
                    character.isLetter || character.isNumber ? character : "_"
                })
    }

    init<Value: Sendable>(
        _ key: String, _ path: SettingPath<Value>, range: String,
        about: String, isSecret: Bool = false, takesList: Bool = false, isPath: Bool = false,
        render: @escaping @Sendable (Value) -> String,
        parse: @escaping @Sendable (String) -> Value?
    ) {
        self.key = key
        self.range = range
        self.about = about
        self.isSecret = isSecret
        self.takesList = takesList
        self.isPath = isPath
        read = { render($0[keyPath: path]) }
        copy = { $1[keyPath: path] = $0[keyPath: path] }
        write = { (text, settings) throws(Mismatch) in
            guard let value = parse(text) else { throw Mismatch(expected: range) }
            settings[keyPath: path] = value
        }
    }

    /// The key for the default of a topic setting.
    ///
    /// It takes no value that needs a feature level, since a founder may be held at level 0. Rules
    /// guard the exceptions: `cleanup.policy` and the settings of tiering.
    init(defaultOf topic: TopicSettingDefinition, key: String, note: String) {
        self.key = key
        let takesAll = topic.hasLeveledDefault
        let range = takesAll ? topic.range : topic.earlierRange ?? topic.range
        self.range = range
        about = "\(topic.description) \(note)"
        (isSecret, takesList, isPath) = (false, false, false)
        read = { topic.readableValue(in: $0.topicDefaults) }
        copy = { $1.topicDefaults = $0.topicDefaults }
        write = { (text, settings) throws(Mismatch) in
            guard takesAll || topic.featureLevel(of: text) == 0 else {
                throw Mismatch(expected: range)
            }
            do throws(Fault) {
                try settings.topicDefaults.set(topic.name, to: text)
            } catch {
                throw Mismatch(expected: range)
            }
        }
    }
}

extension SettingDefinition {
    /// The same key, marked as applied by a running server at SIGHUP.
    var reloaded: Self {
        var copy = self
        copy.isReloaded = true
        return copy
    }

    /// The same key, marked as one that must agree across a cluster.
    var shared: Self {
        var copy = self
        copy.isShared = true
        return copy
    }

    /// A key that takes an address to listen on, or `none`.
    static func listener(
        _ key: String, _ path: SettingPath<ListenAddress?>, about: String
    ) -> Self {
        Self(
            key, path, range: "host:port, [IPv6]:port, :port or none, port 0 to 65535",
            about: about,
            render: { $0?.description ?? "none" },
            parse: { text in
                text.lowercased() == "none"
                    ? .some(nil) : ListenAddress(listening: text).map(Optional.some)
            })
    }

    /// A key that takes a text for which a rule holds.
    static func text(
        _ key: String, _ path: SettingPath<String>, range: String,
        about: String, isValid: @escaping @Sendable (String) -> Bool
    ) -> Self {
        Self(
            key, path, range: range, about: about, render: { $0 },
            parse: { isValid($0) ? $0 : nil })
    }

    /// A key that names a file or directory.
    static func path(
        _ key: String, _ path: SettingPath<String>, isOptional: Bool, about: String
    ) -> Self {
        Self(
            key, path, range: isOptional ? "a path, or empty" : "a path", about: about,
            isPath: true, render: { $0 },
            parse: { $0.utf8.contains(0) || $0.isEmpty && !isOptional ? nil : $0 })
    }

    /// A key that takes a number.
    static func count(
        _ key: String, _ path: SettingPath<Int>, in range: ClosedRange<Int>,
        about: String
    ) -> Self {
        Self(
            key, path, range: "number, \(range.lowerBound) to \(range.upperBound)", about: about,
            render: { "\($0)" },
            parse: { Quantity.integer($0).map(Int.init).flatMap { range.contains($0) ? $0 : nil } })
    }

    /// A key that takes a number of threads, or `auto`, which is stored as 0.
    static func threads(
        _ key: String, _ path: SettingPath<Int>, atMost limit: Int, about: String
    ) -> Self {
        Self(
            key, path, range: "number, 1 to \(limit), or auto", about: about,
            render: { $0 == 0 ? "auto" : "\($0)" },
            parse: { text in
                guard text.lowercased() != "auto" else { return 0 }
                return Quantity.integer(text).map(Int.init).flatMap {
                    (1...limit).contains($0) ? $0 : nil
                }
            })
    }

    /// A key that takes a size in bytes.
    static func size(
        _ key: String, _ path: SettingPath<Int>, in range: ClosedRange<Int>,
        about: String
    ) -> Self {
        Self(
            key, path, range: "size, \(text(range, SettingText.text(bytes:)))", about: about,
            render: SettingText.text(bytes:),
            parse: { SettingText.bytes($0).flatMap { range.contains($0) ? $0 : nil } })
    }

    /// A key that takes a size in bytes, or `auto` for a part of `memory.limit`.
    static func share(
        _ key: String, _ path: SettingPath<Int>, in range: ClosedRange<Int>, oneIn divisor: Int,
        atMost sizeMax: Int? = nil, about: String
    ) -> Self {
        let share = MemoryShare(path: path, divisor: divisor, sizeMax: sizeMax)
        var definition = Self(
            key, path, range: "size, \(text(range, SettingText.text(bytes:))), or auto",
            about: "\(about) \(share.description)", render: SettingText.text(bytes:),
            parse: { SettingText.bytes($0).flatMap { range.contains($0) ? $0 : nil } })
        definition.share = share
        return definition
    }

    /// The default as it is written in the file.
    func defaultText(in defaults: Settings) -> String { share == nil ? read(defaults) : "auto" }

    /// A key that takes a duration.
    static func duration(
        _ key: String, _ path: SettingPath<Duration>,
        in range: ClosedRange<Duration>, about: String
    ) -> Self {
        Self(
            key, path,
            range: "duration, \(text(range) { SettingText.text(milliseconds: $0.milliseconds) })",
            about: about,
            render: { SettingText.text(milliseconds: $0.milliseconds) },
            parse: { text in
                guard let milliseconds = SettingText.milliseconds(text) else { return nil }
                let duration = Duration.milliseconds(milliseconds)
                return range.contains(duration) ? duration : nil
            })
    }

    /// A key that takes a duration in Kafka's form: milliseconds if no unit is given.
    ///
    /// With `isEndless`, -1 stands for no limit.
    static func milliseconds(
        _ key: String, _ path: SettingPath<Int64>,
        in range: ClosedRange<Int64>, isEndless: Bool, about: String
    ) -> Self {
        let bounds = text(range, SettingText.text(milliseconds:))
        return Self(
            key, path, range: "duration or milliseconds, \(bounds)\(isEndless ? ", or -1" : "")",
            about: about,
            render: { $0 < 0 ? "-1" : SettingText.text(milliseconds: $0) },
            parse: { text in
                if isEndless, text == "-1" { return -1 }
                return SettingText.milliseconds(text, isBareAllowed: true)
                    .flatMap { range.contains($0) ? $0 : nil }
            })
    }

    /// A key that is on or off.
    static func toggle(
        _ key: String, _ path: SettingPath<Bool>, about: String
    ) -> Self {
        Self(
            key, path, range: "true or false", about: about, render: { "\($0)" },
            parse: SettingText.flag)
    }

    /// A key that takes one of a few words.
    static func choice<Value: RawRepresentable & CaseIterable & Sendable>(
        _ key: String, _ path: SettingPath<Value>, about: String
    ) -> Self where Value.RawValue == String {
        let words = Value.allCases.map(\.rawValue).joined(separator: ", ")
        return Self(
            key, path, range: "one of \(words)", about: about, render: { $0.rawValue },
            parse: { text in
                Value.allCases.first { $0.rawValue.lowercased() == text.lowercased() }
            })
    }

    private static func text<Bound>(
        _ range: ClosedRange<Bound>, _ render: (Bound) -> String
    ) -> String {
        "\(render(range.lowerBound)) to \(render(range.upperBound))"
    }
}

extension Logger.Level {
    /// Parses a level in any case, or the name that other programs have for it, such as `WARN`.
    init?(settingText text: String) {
        let name = text.lowercased()
        self.init(rawValue: ["warn": "warning", "err": "error", "fatal": "critical"][name] ?? name)
    }
}
