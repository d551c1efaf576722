// SPDX-License-Identifier: Apache-2.0

internal import Dispatch
public import Faults
public import Logging
internal import NIOSSL
internal import Synchronization
internal import X509

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// The TLS contexts of a server or a client, which follow the files that they are made of.
///
/// The files are read every 10 s. New content is used for all connections that begin afterwards, and
/// open connections stay. A new context has new keys for session tickets, so a client cannot resume
/// a session from before the change, and has to show its certificate again. Files that cannot be
/// used leave the old context in place, and so do files with a problem that the old ones do not have,
/// such as an expired certificate. They are tried again at each check.
///
/// Any thread may call.
public final class TLSContexts: Sendable {
    private struct State {
        var content: TLSContent
        var contexts: [ContextUse: NIOSSLContext]
        var certificates: TLSCertificates
        /// The error of the last check, and the one that was logged last.
        var error: String?
        var loggedError: String?
    }

    /// The files are polled: Kubernetes changes mounted secrets by a link far above them.
    private static let interval = DispatchTimeInterval.seconds(10)

    /// The keys that connections are refused with.
    public let keys = KeyTable()

    let options: TLSOptions

    private let files: TLSFiles
    private let side: TLSSide
    private let logger: Logger
    private let state: Mutex<State>
    private let queue = DispatchQueue(label: "cordwood.tls")

    /// Reads the files, which blocks.
    ///
    /// - Throws: ``Faults/ErrorCode/certificateUnusable``.
    public init(
        _ files: TLSFiles, for side: TLSSide, options: TLSOptions = TLSOptions(), logger: Logger
    ) throws(Fault) {
        let content = try TLSContent(reading: files)
        let certificates = try TLSCertificates(content, of: files)
        let contexts = try content.contexts(of: files, for: side, options)
        self.files = files
        self.side = side
        self.options = options
        self.logger = logger
        state = Mutex(State(content: content, contexts: contexts, certificates: certificates))
        warn(about: content, certificates)
        scheduleCheck()
    }

    /// Whether the system's CAs are trusted, which certify anyone's IP address.
    var trustsSystem: Bool { files.authorities.isEmpty }

    /// The newest context for a protocol.
    func context(for name: TLSProtocol, asking clients: ClientCertificates? = nil) -> NIOSSLContext
    {
        let use = ContextUse(name: name, clients: clients)
        guard let context = state.withLock({ $0.contexts[use] }) else {
            preconditionFailure("there is a context for each port")
        }
        return context
    }

    /// A check of certificates with the newest authorities.
    ///
    /// - Parameter names: The names of servers; without any, those like the own certificate's.
    func check(for owner: CertificateCheck.Owner, _ names: ServerNames) -> CertificateCheck {
        let certificates = certificates
        return CertificateCheck(
            verifier: certificates.verifier,
            names: names.isEmpty ? certificates.ownNames ?? names : names, owner: owner)
    }

    private var certificates: TLSCertificates { state.withLock { $0.certificates } }

    /// Whether the own certificate has a name and is good for servers.
    public var isForServers: Bool {
        guard let own = certificates.chain.first, own.name != nil else { return false }
        let verifier = CertificateVerifier(trusting: [own])
        return verifier.failure(of: [own.der], for: .server, at: nil)?.kind != .notForServers
    }

    /// The ``KeyFingerprint`` of the own certificate; `nil` without one.
    public var ownKey: [UInt8]? { Self.key(of: certificates) }

    private static func key(of certificates: TLSCertificates) -> [UInt8]? {
        // The key was decoded when the files were loaded.
        certificates.chain.first.flatMap { try? KeyFingerprint.ofCertificate($0.der) }
    }

    /// The end of the own certificate, in seconds since 1970; `nil` without one.
    public var certificateEnd: Int? { certificates.chain.first?.notAfter }

    /// Whether the own certificate is for a host name.
    public func isForHost(_ name: String) -> Bool {
        certificates.chain.first?.hostNames.contains { pattern in
            // A `*` stands for the first part of a name.
            pattern == name
                || pattern.hasPrefix("*.")
                    && pattern.dropFirst(1) == name[(name.firstIndex(of: ".") ?? name.endIndex)...]
        } ?? false
    }

    /// Reads the files now, which blocks, and logs an error at once.
    public func refresh() { queue.sync { check(isFinal: true) } }

    private func scheduleCheck() {
        queue.asyncAfter(deadline: .now() + Self.interval) { [weak self] in
            guard let self else { return }
            check(isFinal: false)
            scheduleCheck()
        }
    }

    /// Uses the files if their content has changed.
    ///
    /// Certificate and key are seldom replaced in one moment. So an error counts only when the next
    /// check finds it too, unless this one is final.
    private func check(isFinal: Bool) {
        do throws(Fault) {
            let content = try TLSContent(reading: files)
            guard content != state.withLock({ $0.content }) else { return forgetError() }
            let certificates = try TLSCertificates(content, of: files)
            let contexts = try content.contexts(of: files, for: side, options)
            try checkReplacement(by: certificates)
            state.withLock { state in
                (state.content, state.contexts) = (content, contexts)
                state.certificates = certificates
            }
            forgetError()
            logger.notice(
                "new connections use the new TLS files", metadata: ["cert": "\(files.certificate)"])
            warn(about: content, certificates)
        } catch {
            let isLogged = state.withLock { state in
                let isSettled = isFinal || state.error == error.message
                state.error = error.message
                guard isSettled, state.loggedError != error.message else { return false }
                state.loggedError = error.message
                return true
            }
            guard isLogged else { return }
            logger.error(
                "cannot reload the TLS files; keeping the previous certificate",
                metadata: ["error": "\(error.message)", "err_code": "\(error.code.text)"])
        }
    }

    /// Refuses certificates that would make handshakes fail which succeed now.
    ///
    /// A problem that the current files have too does not count. Otherwise an expired certificate would
    /// prevent the removal of an authority from `tls.ca`.
    private func checkReplacement(by new: TLSCertificates) throws(Fault) {
        let (old, now) = (certificates, time(nil))
        var options = options
        // Without tls.servers, the other servers expect a name like the current one.
        if options.servers?.isEmpty == true, let names = old.ownNames { options.servers = names }
        let known = Set(old.problems(for: side, options, at: now).map(\.kind))
        let problems = new.problems(for: side, options, at: now)
        if let problem = problems.first(where: { !known.contains($0.kind) }) {
            throw Fault(.certificateUnusable, problem.message)
        }
        if let key = Self.key(of: new), key != Self.key(of: old), keys.isRefused(key) {
            throw Fault(
                .certificateUnusable,
                "the certificate in \(files.certificate) has a key that the cluster refuses")
        }
    }

    private func forgetError() { state.withLock { ($0.error, $0.loggedError) = (nil, nil) } }

    private func warn(about content: TLSContent, _ certificates: TLSCertificates) {
        if content.isKeyShared {
            logger.warning(
                "the TLS private key is world-readable",
                metadata: ["key": "\(files.key)", "hint": "\(SecretMode.remedy(for: files.key))"])
        }
        for problem in certificates.problems(for: side, options, at: time(nil)) {
            if problem.kind == .verification(.expired, isOfLeaf: true) {
                logger.warning(
                    "the TLS certificate has expired",
                    metadata: ["cert": "\(files.certificate)"])
            } else if case .server = side {
                logger.warning(
                    "TLS handshakes may fail", metadata: ["reason": "\(problem.message)"])
            }
        }
    }
}
