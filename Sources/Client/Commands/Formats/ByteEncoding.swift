// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Foundation

/// The ways to write bytes as text.
enum ByteEncoding: String, Sendable, CaseIterable {
    case base64
    case hex

    func encode(_ bytes: [UInt8]) -> String {
        self == .hex ? Hexadecimal.text(bytes) : Data(bytes).base64EncodedString()
    }

    func decode(_ text: some Collection<UInt8>) throws(BadInput) -> [UInt8] {
        guard !text.isEmpty else { return [] }
        let bytes =
            self == .hex
            ? Hexadecimal.bytes(String(decoding: text, as: UTF8.self))
            : Data(base64Encoded: Data(text)).map { [UInt8]($0) }
        guard let bytes else { throw BadInput("\(BadInput.quoted(text)) is not \(rawValue)") }
        return bytes
    }
}
