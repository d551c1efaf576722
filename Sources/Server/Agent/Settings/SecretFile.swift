// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import Faults
internal import Glibc
internal import PosixDisk

/// A small file with secrets, which a setting names.
///
/// Faults name the file, but never show its content.
struct SecretFile {
    /// The largest size, in bytes.
    static let sizeMax = 64 << 10

    var path: String
    /// The setting or option that names the file.
    var key: String
    /// How to make such a file.
    var hint: String
    /// Whether everybody may read the file, as with the tokens that Kubernetes mounts.
    var mayBePublic = false

    /// Reads the file; blocks.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidValue``, also for a file that everybody can read.
    func read() throws(Fault) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw refusal("cannot be read: \(String(cString: strerror(errno)))")
        }
        defer { close(descriptor) }
        guard let mode = FilePermissions.ofRegularFile(descriptor) else {
            throw refusal("is not a regular file")
        }
        guard mayBePublic || mode & 0o007 == 0 else {
            throw Fault(
                .invalidValue, "\(key): \(path) is world-readable",
                hint: SecretMode.remedy(for: path))
        }
        var bytes = [UInt8](repeating: 0, count: Self.sizeMax + 1)
        var count = 0
        while count < bytes.count {
            let more = bytes.withUnsafeMutableBytes { buffer in
                Glibc.read(
                    descriptor, buffer.baseAddress.map { $0 + count }, buffer.count - count)
            }
            if more < 0, errno == EINTR { continue }
            guard more >= 0 else {
                throw refusal("cannot be read: \(String(cString: strerror(errno)))")
            }
            if more == 0 { return Array(bytes[..<count]) }
            count += more
        }
        throw refusal("exceeds \(Self.sizeMax) bytes")
    }

    /// Reads the file as text; blocks.
    func readText() throws(Fault) -> String {
        let bytes = try read()
        do {
            return try FileText.decode(bytes)
        } catch {
            throw refusal("is neither UTF-8 nor UTF-16")
        }
    }

    /// The fault for a file that cannot be used.
    func refusal(_ what: String) -> Fault {
        Fault(.invalidValue, "\(key): \(path) \(what)", hint: hint)
    }
}
