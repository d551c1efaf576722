// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// The file with a node's keys: a JSON array of base64 texts, the primary key first.
///
/// All calls block and must not run on an event loop. No error contains the file's content.
struct KeyringFile: Sendable {
    var path: String

    /// The maximum size of the file, in bytes; more than any keyring needs.
    private static let sizeMax = 64 << 10

    /// Returns the keys in the file; `nil` if the file does not exist.
    func read() throws(MembershipError) -> [GossipKey]? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        if descriptor < 0, errno == ENOENT { return nil }
        guard descriptor >= 0 else { throw failure("cannot be opened") }
        defer { close(descriptor) }
        try checkOwner(descriptor)
        let bytes = try content(descriptor)
        let texts = try array(of: bytes)
        guard !texts.isEmpty else { throw refusal("contains no key") }
        var keys: [GossipKey] = []
        for (index, text) in texts.enumerated() {
            do {
                keys.append(try GossipKey(base64: text))
            } catch {
                throw refusal(
                    "has an invalid key at position \(index + 1): expected 16, 24 or 32 bytes in base64"
                )
            }
        }
        return keys
    }

    /// Replaces the keys in the file, atomically even if the process or machine crashes.
    func write(_ keys: [GossipKey]) throws(MembershipError) {
        let text = "[" + keys.map { "\"\($0.base64)\"" }.joined(separator: ",") + "]\n"
        let draft = path + ".new"
        let descriptor = open(draft, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure("cannot be written: \(draft)") }
        do {
            defer { close(descriptor) }
            // A draft left by an earlier crash may have another mode.
            guard fchmod(descriptor, 0o600) == 0 else { throw failure("cannot be made private") }
            try writeAll(Array(text.utf8), to: descriptor)
            guard fsync(descriptor) == 0 else { throw failure("cannot be synced") }
        }
        guard rename(draft, path) == 0 else { throw failure("cannot be renamed to") }
        try syncDirectory()
    }

    private func checkOwner(_ descriptor: CInt) throws(MembershipError) {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw failure("cannot be inspected") }
        guard status.st_mode & S_IFMT == S_IFREG else { throw refusal("is not a regular file") }
        // Group access is allowed: Kubernetes adds it to every file of a volume with `fsGroup`.
        guard status.st_mode & 0o007 == 0 else {
            let mode = String(status.st_mode & 0o777, radix: 8)
            throw refusal("is accessible to other users (mode 0\(mode)); run 'chmod 600' on it")
        }
    }

    private func content(_ descriptor: CInt) throws(MembershipError) -> [UInt8] {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 4096)
        while true {
            let count = Glibc.read(descriptor, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw failure("cannot be read") }
            if count == 0 { return bytes }
            bytes += chunk[..<count]
            guard bytes.count <= Self.sizeMax else {
                throw refusal("exceeds \(Self.sizeMax) bytes")
            }
        }
    }

    private func writeAll(_ bytes: [UInt8], to descriptor: CInt) throws(MembershipError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw failure("cannot be written") }
            rest = rest.dropFirst(count)
        }
    }

    /// Syncs the directory, without which the rename may not survive a crash.
    private func syncDirectory() throws(MembershipError) {
        let slash = path.lastIndex(of: "/")
        let directory = slash.map { $0 == path.startIndex ? "/" : String(path[..<$0]) } ?? "."
        let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure("cannot be synced in its directory") }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw failure("cannot be synced in its directory") }
    }

    /// Parses a JSON array of strings; base64 needs no escapes but `\/`.
    private func array(of bytes: [UInt8]) throws(MembershipError) -> [String] {
        var index = 0
        func skipSpace() {
            while index < bytes.count, [0x20, 0x09, 0x0a, 0x0d].contains(bytes[index]) {
                index += 1
            }
        }
        func take(_ letter: Unicode.Scalar) -> Bool {
            skipSpace()
            guard index < bytes.count, bytes[index] == UInt8(ascii: letter) else { return false }
            index += 1
            return true
        }
        let malformed = refusal("is not a JSON array of base64 strings")
        guard take("[") else { throw malformed }
        var texts: [String] = []
        if !take("]") {
            repeat {
                guard take("\""), let end = bytes[index...].firstIndex(of: UInt8(ascii: "\""))
                else {
                    throw malformed
                }
                // JSON may escape the slash of base64 with a backslash.
                let letters = bytes[index..<end].filter { $0 != UInt8(ascii: "\\") }
                texts.append(String(decoding: letters, as: UTF8.self))
                index = end + 1
            } while take(",")
            guard take("]") else { throw malformed }
        }
        skipSpace()
        guard index == bytes.count else { throw malformed }
        return texts
    }

    private func refusal(_ what: String) -> MembershipError {
        MembershipError(.keyringFile, "the keyring file \(path) \(what)")
    }

    private func failure(_ what: String) -> MembershipError {
        let number = errno
        let reason = String(cString: strerror(number))
        return MembershipError(.keyringFile, "the keyring file \(path) \(what): \(reason)")
    }
}
