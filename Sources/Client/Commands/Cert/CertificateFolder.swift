// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
package import Certificates
internal import CordwoodClient
internal import Disk
internal import Faults
internal import Foundation
internal import PosixDisk

/// The options for the directory with certificates and keys.
package struct CertificateFolder: ParsableArguments {
    @Option(
        name: .customLong("dir"),
        help: ArgumentHelp(
            """
            The output directory. (default: certs; cert server and cert client use the current \
            directory if it contains a CA and certs does not)
            """, valueName: "path"),
        completion: .directory)
    var named: String?

    @Flag(help: "Overwrite existing files.")
    package var replace = false

    package init() {}

    /// The directory that is named, else the one that has a CA.
    package var dir: String {
        get {
            if let named { return named }
            let isHere = Self.exists("ca.pem") && Self.exists("ca-key.pem")
            return isHere && !Self.exists("certs/ca.pem") ? "." : "certs"
        }
        set { named = newValue }
    }

    private static func exists(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: path)
    }

    /// Whether `NAME.pem` and `NAME-key.pem` exist.
    func contains(_ name: String) -> Bool {
        Self.exists(path("\(name).pem")) && Self.exists(path("\(name)-key.pem"))
    }

    /// Rejects what cannot be the name of a file in the directory.
    static func check(_ name: String) throws(Fault) {
        guard !name.contains("/"), !name.hasPrefix("."), !name.isEmpty else {
            throw Fault(
                .invalidUsage, "'\(Listing.printable(name))' is not valid in a file name")
        }
    }

    /// Issues a certificate with the CA in the directory, and writes it there.
    package func issue(
        _ request: CertificateRequest, as name: String, in session: Session
    ) async throws {
        let authority = try CertificateAuthority(
            certificate: try await read("ca.pem"), key: try await read("ca-key.pem"))
        try await write(try authority.issue(request, now: session.now()), as: name, in: session)
    }

    /// Writes `NAME.pem` and `NAME-key.pem`.
    package func write(_ issued: IssuedCertificate, as name: String, in session: Session)
        async throws
    {
        let certificate = path("\(name).pem")
        let key = path("\(name)-key.pem")
        try await BlockingCalls(label: "certificates").run { [dir, replace] in
            let files = PosixFileSystem()
            try files.createDirectory(dir)
            for path in [certificate, key] where !replace {
                guard try files.status(of: path) == nil else {
                    throw Fault(
                        .notConfirmed, "\(path) already exists",
                        hint: "Replace it with --replace, or choose another directory with --dir")
                }
            }
            try AtomicFile.write(Array(issued.key.utf8), to: key, isPrivate: true)
            try AtomicFile.write(Array(issued.certificate.utf8), to: certificate, isPrivate: false)
        }
        session.console.say("wrote \(certificate) and \(key)")
    }

    /// The absolute paths of the files with which a client connects.
    func clientFiles(_ name: String) -> CordwoodClient.Configuration.TLS {
        func absolute(_ file: String) -> String {
            URL(fileURLWithPath: path(file)).standardizedFileURL.path
        }
        return .init(
            authorities: absolute("ca.pem"), certificate: absolute("\(name).pem"),
            key: absolute("\(name)-key.pem"))
    }

    private func read(_ name: String) async throws -> String {
        let path = path(name)
        do {
            return try await CertificateFile.read(path)
        } catch let fault as Fault where fault.code == .inputUnreadable && fault.hint == nil {
            throw Fault(
                .inputUnreadable, fault.message,
                hint: "Create a CA with: cordwood cert ca --dir \(ShellWord.quoted(dir))")
        }
    }

    private func path(_ name: String) -> String { dir == "." ? name : "\(dir)/\(name)" }
}

/// Files with certificates or keys.
package enum CertificateFile {
    /// More than any file of certificates needs, in bytes.
    private static let sizeMax = 4 << 20

    package static func read(_ path: String) async throws -> String {
        String(decoding: try await Input.file(path).readAll(limit: sizeMax), as: UTF8.self)
    }
}
