// SPDX-License-Identifier: Apache-2.0

internal import Faults

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// The paths of the files that TLS needs, in PEM form; empty where there is none.
public struct TLSFiles: Sendable, Equatable {
    /// The own certificate, followed by the authorities between it and the root, if any.
    public var certificate: String
    /// The private key of the certificate.
    public var key: String
    /// The authorities that sign the certificates of the other side.
    public var authorities: String

    /// Files with these paths.
    public init(certificate: String = "", key: String = "", authorities: String = "") {
        self.certificate = certificate
        self.key = key
        self.authorities = authorities
    }
}

/// The content of ``TLSFiles``.
struct TLSContent: Sendable, Equatable {
    var certificate: [UInt8] = []
    var key: [UInt8] = []
    var authorities: [UInt8] = []
    /// Whether other users of the machine may read the private key.
    var isKeyShared = false

    /// Certificates are a few KiB; a bundle of all public authorities has a quarter of a MiB.
    private static let sizeMax = 4 << 20

    /// Reads the files, which blocks.
    init(reading files: TLSFiles) throws(Fault) {
        guard files.certificate.isEmpty == files.key.isEmpty else {
            throw Fault(
                .certificateUnusable, "TLS requires both a certificate and its key")
        }
        if !files.certificate.isEmpty {
            certificate = try Self.read(files.certificate).bytes
            let (bytes, mode) = try Self.read(files.key)
            key = bytes
            isKeyShared = mode & S_IRWXO != 0
        }
        if !files.authorities.isEmpty { authorities = try Self.read(files.authorities).bytes }
    }

    private static func read(_ path: String) throws(Fault) -> (bytes: [UInt8], mode: mode_t) {
        // A pipe without a writer must not block.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw unreadable(path, errno) }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw unreadable(path, errno) }
        guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= sizeMax else {
            throw Fault(
                .certificateUnusable, "\(path) is not a file of at most \(sizeMax) bytes")
        }
        var bytes = [UInt8](repeating: 0, count: Int(status.st_size))
        var count = 0
        while count < bytes.count {
            let result = bytes.withUnsafeMutableBytes { buffer in
                pread(
                    descriptor, buffer.baseAddress?.advanced(by: count), buffer.count - count,
                    off_t(count))
            }
            if result < 0, errno == EINTR { continue }
            guard result >= 0 else { throw unreadable(path, errno) }
            // The file was cut while it was read; its content will not fit, and is read again.
            if result == 0 { break }
            count += result
        }
        return (Array(bytes.prefix(count)), status.st_mode)
    }

    private static func unreadable(_ path: String, _ code: Int32) -> Fault {
        Fault(.certificateUnusable, "\(path) cannot be read: \(String(cString: strerror(code)))")
    }
}
