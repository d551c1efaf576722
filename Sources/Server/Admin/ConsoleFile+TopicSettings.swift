// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore

extension ConsoleFile {
    /// The JavaScript module with the description, the range and the default of each topic setting.
    static let topicSettings: ConsoleFile = {
        let definitions = TopicSettingDefinition.all.map { definition in
            JSON.Member(
                definition.name,
                .members([
                    "description": .string(definition.description),
                    "range": .string(definition.range), "initial": .string(definition.defaultValue),
                ]))
        }
        let content = "export const DEFINITIONS = \(JSON.object(definitions).text);\n"
        let checksum = CRC32C.checksum(Array(content.utf8))
        return ConsoleFile(
            path: "/console/topic-settings.js", contentType: "text/javascript; charset=utf-8",
            etag: "\"\(String(checksum, radix: 16))\"", content: content)
    }()
}
