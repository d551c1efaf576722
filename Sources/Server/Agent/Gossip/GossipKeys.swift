// SPDX-License-Identifier: Apache-2.0

public import Faults
internal import Glibc
public import Membership

/// Reads keys of gossip from files.
///
/// Faults name the file and the number of a line, but never show the file's content.
public enum GossipKeys {
    /// The largest size of a key file, in bytes.
    public static let sizeMax = SecretFile.sizeMax
    /// The most keys of a file: more than any rotation needs.
    public static let countMax = 64

    /// Reads the keys of a file: base64, one per line, except empty lines and those that begin with
    /// `#`.
    ///
    /// Blocks.
    ///
    /// - Parameter key: The setting or option that names the file.
    /// - Throws: ``Faults/ErrorCode/invalidValue``.
    public static func read(_ path: String, of key: String) throws(Fault) -> [GossipKey] {
        let file = secret(path, of: key)
        var keys: [GossipKey] = []
        let lines = try file.readText().utf8.split(
            separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (number, line) in lines.enumerated() {
            let text = String(decoding: line.filter { $0 > 0x20 }, as: UTF8.self)
            if text.isEmpty || text.utf8.first == UInt8(ascii: "#") { continue }
            guard keys.count < countMax else {
                throw file.refusal("has more than \(countMax) keys")
            }
            do throws(MembershipError) {
                keys.append(try GossipKey(base64: text))
            } catch {
                throw file.refusal("line \(number + 1) is not a base64 key of 16, 24 or 32 bytes")
            }
        }
        guard !keys.isEmpty else { throw file.refusal("has no key") }
        return keys
    }

    /// Reads the keys of the connections between servers, which are those of gossip.
    ///
    /// Blocks.
    static func ofPeers(_ settings: GossipSettings) throws(Fault) -> [[UInt8]] {
        if !settings.keyring.isEmpty, access(settings.keyring, F_OK) == 0 {
            return try readKeyring(settings.keyring).map(\.bytes)
        }
        if settings.keysFile.isEmpty { return [] }
        return try read(settings.keysFile, of: "gossip.keys.file").map(\.bytes)
    }

    /// Reads a keyring file: a JSON array of keys in base64, whose slashes may be escaped.
    private static func readKeyring(_ path: String) throws(Fault) -> [GossipKey] {
        let file = secret(path, of: "gossip.keyring")
        let text = String(decoding: try file.read().filter { $0 != 0x5c }, as: UTF8.self)
        let texts = text.split(separator: "\"").filter { text in
            text.contains { $0.isLetter || $0.isNumber }
        }
        do throws(MembershipError) {
            return try texts.prefix(countMax).map { text throws(MembershipError) in
                try GossipKey(base64: String(text))
            }
        } catch {
            throw file.refusal("is not a JSON array of keys")
        }
    }

    private static func secret(_ path: String, of key: String) -> SecretFile {
        SecretFile(
            path: path, key: key,
            hint: "Generate keys with `openssl rand -base64 32`, one per line.")
    }
}
