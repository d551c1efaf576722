// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore

extension ConsoleFile {
    /// The JavaScript module with the description of each topic setting.
    static let topicSettings: ConsoleFile = {
        let descriptions = TopicSettingDefinition.all.map { definition in
            JSON.Member(definition.name, .string(definition.documentation))
        }
        let content = "export const DESCRIPTIONS = \(JSON.object(descriptions).text);\n"
        let checksum = CRC32C.checksum(Array(content.utf8))
        return ConsoleFile(
            path: "/console/topic-settings.js", contentType: "text/javascript; charset=utf-8",
            etag: "\"\(String(checksum, radix: 16))\"", content: content)
    }()
}
