// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import Conventions
internal import CordwoodClient

/// A topic as a row of a listing.
struct TopicRow {
    let fields: [Listing.Field]

    init(_ topic: Topic) {
        let own = topic.settings.filter(\.isSet).map {
            "\($0.name)=\(TopicSettingText.readable($0))"
        }
        let settings = topic.settings.map { setting in
            JSON.object([
                .init("name", .string(setting.name)), .init("value", .string(setting.value)),
                .init("is_set", .bool(setting.isSet)),
            ])
        }
        fields = [
            .text("topic", topic.name), .count("partitions", topic.partitionCount),
            .hidden("id", .string(topic.id)),
            Listing.Field(
                name: "settings", json: .array(settings),
                text: own.isEmpty ? "-" : own.joined(separator: " "),
                isNumber: false),
        ]
    }

    var json: JSON { .object(fields.map { .init($0.name, $0.json) }) }
}

/// A setting as typed: `retention.ms=7d` becomes `retention.ms=604800000` for the server.
struct TopicSettingText: Sendable, Equatable {
    var name: String
    var value: String

    /// Parses text such as `segment.bytes=64MiB`.
    init(_ text: String) throws {
        guard let pair = NameAndValue(text) else {
            throw ValidationError("expected name=value, such as retention.ms=7d")
        }
        (name, value) = (pair.name, pair.value)
        // Pass other values on unchanged: the server validates them.
        if name.hasSuffix(".ms"),
            let milliseconds = SettingText.milliseconds(value, isBareAllowed: true)
        {
            value = "\(milliseconds)"
        } else if name.hasSuffix(".bytes"), let bytes = SettingText.bytes(value) {
            value = "\(bytes)"
        } else if name == "durability", value.hasPrefix("interval("), value.hasSuffix(")"),
            let milliseconds = SettingText.milliseconds(String(value.dropFirst(9).dropLast()))
        {
            value = "interval(\(milliseconds))"
        } else if name == "share.auto.offset.reset", value.hasPrefix("by_duration:"),
            let milliseconds = SettingText.milliseconds(String(value.dropFirst(12)))
        {
            let fraction =
                milliseconds % 1000 == 0 ? "" : ".\(String(1000 + milliseconds % 1000).dropFirst())"
            value = "by_duration:PT\(milliseconds / 1000)\(fraction)S"
        }
    }

    /// The settings by name; the last value for a name wins.
    static func values(_ settings: [TopicSettingText]) -> [String: String] {
        Dictionary(settings.map { ($0.name, $0.value) }) { $1 }
    }

    /// Formats a value for people.
    static func readable(_ setting: Topic.Setting) -> String {
        guard let number = Int64(setting.value), number > 0 else { return setting.value }
        if setting.name.hasSuffix(".ms") { return SettingText.text(milliseconds: number) }
        if setting.name.hasSuffix(".bytes") { return SettingText.text(bytes: Int(number)) }
        return setting.value
    }
}
