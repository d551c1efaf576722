// SPDX-License-Identifier: Apache-2.0

internal import Glibc
internal import NIOPosix
internal import Tokens

/// A file with a token or a client's secret; errors never show its content.
package enum TokenFile {
    /// Room for the largest token in UTF-16.
    private static let sizeMax = 4 * WebToken.sizeMax

    /// Reads the file; blocks.
    package static func read(_ path: String) throws(IssuerError) -> String {
        guard let file = fopen(path, "re") else { throw unreadable(path) }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: sizeMax)
        let count = fread(&bytes, 1, sizeMax, file)
        guard ferror(file) == 0 else { throw unreadable(path) }
        guard count < sizeMax, let token = token(in: bytes[..<count]) else {
            throw IssuerError(
                reason: "\(path) must contain one word of 1 to \(WebToken.sizeMax) ASCII characters"
            )
        }
        return token
    }

    /// Reads the file on a thread that may block.
    package static func load(_ path: String) async throws(IssuerError) -> String {
        do {
            return try await NIOThreadPool.singleton.runIfActive { try read(path) }
        } catch {
            throw error as? IssuerError ?? IssuerError(reason: "cancelled", isTemporary: true)
        }
    }

    /// The token in a text as editors save it: with a byte-order mark, in UTF-16, or after `Bearer`.
    package static func token(in bytes: some Collection<UInt8>) -> String? {
        let text = String(decoding: bytes.drop { $0 >= 0x80 }.filter { $0 != 0 }, as: UTF8.self)
        var words = text.split(whereSeparator: \.isWhitespace).map(String.init)
        if words.count == 2, words[0].lowercased() == "bearer" { words.removeFirst() }
        return words.count == 1 && WebToken.isSendable(words[0]) ? words[0] : nil
    }

    private static func unreadable(_ path: String) -> IssuerError {
        let reason = String(cString: strerror(errno))
        // A token that was given in place of a path must not be shown.
        return IssuerError(
            reason: "cannot read \(path.hasPrefix("eyJ") ? "the file" : path): \(reason)")
    }
}
