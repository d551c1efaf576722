// SPDX-License-Identifier: Apache-2.0

import Bytes
import Foundation
import SerfWire
import Testing

/// A capture in `Golden/serf-vectors.json`: bytes sent by an agent, with their decoded content.
struct Vector: Decodable, Sendable, CustomTestStringConvertible {
    let name: String
    let source: String
    /// `udp`, `tcp`, `tcp (IPC port)` or `lzw`.
    let transport: String
    let hex: String
    let responseHex: String?
    let decoded: JSONValue

    var bytes: [UInt8] { hexBytes(hex) }
    var testDescription: String { name }
    /// The label at the start of the bytes; the reply does not contain it.
    var label: [UInt8] { [UInt8]((decoded["label"]?.text ?? "").utf8) }
    var isEncrypted: Bool {
        name.contains("encrypted") && name != "tcp-error-encrypted-to-plain"
            || name == "tcp-error-plain-to-encrypted"
    }

    static let all: [Vector] = {
        struct File: Decodable { let vectors: [Vector] }
        let location = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../Golden/serf-vectors.json")
        do {
            return try JSONDecoder().decode(File.self, from: Data(contentsOf: location)).vectors
        } catch {
            preconditionFailure("the golden vectors cannot be read: \(error)")
        }
    }()
    /// Packets and streams that are not encrypted.
    static let packets = all.filter { $0.transport == "udp" && !$0.isEncrypted }
    static let streams = all.filter { $0.transport == "tcp" && !$0.isEncrypted }
    static let encryptedPackets = all.filter { $0.transport == "udp" && $0.isEncrypted }
    static let encryptedStreams = all.filter { $0.transport == "tcp" && $0.isEncrypted }
    static let clients = all.filter { $0.transport == "tcp (IPC port)" }
    static let compressions = all.filter { $0.transport == "lzw" }

    /// Returns the capture with a name.
    static func named(_ name: String) -> Vector {
        guard let vector = all.first(where: { $0.name == name }) else {
            preconditionFailure("there is no vector \(name)")
        }
        return vector
    }
}

/// Parses hexadecimal digits.
func hexBytes(_ text: String) -> [UInt8] {
    guard let bytes = Hexadecimal.bytes(text) else { preconditionFailure("no bytes: \(text)") }
    return bytes
}

/// Formats bytes as hexadecimal digits.
func hexText(_ bytes: some Collection<UInt8>) -> String { Hexadecimal.text(bytes) }
