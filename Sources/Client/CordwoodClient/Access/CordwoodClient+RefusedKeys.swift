// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

/// The keys of certificates with which nobody may connect. Each is given by its fingerprint: the
/// SHA-256 of the public key in DER (SubjectPublicKeyInfo), 32 bytes.
extension CordwoodClient {
    /// The key of a removed server's certificate.
    public enum RemovedKey: String, Sendable {
        /// Nobody can connect with it any more.
        case refused
        /// Other servers have the same certificate, so that the key is still accepted.
        case shared
        /// The cluster does not know the key, or not those of all other servers. It is still accepted.
        case unknown
    }

    /// Lists the refused keys, sorted by fingerprint.
    public func listRefusedKeys() async throws(CordwoodError) -> [(
        fingerprint: [UInt8], note: String
    )] {
        let answer = try await read(Cordwood_V1_ListRefusedKeysRequest())
        return answer.keys.map { (Array($0.fingerprint), $0.note) }
    }

    /// Refuses connections with a key, and closes the open ones.
    ///
    /// - Parameter note: Whose key it is, or why it is refused: at most 1,024 bytes.
    /// - Throws: ``CordwoodError/Code/invalidArgument`` for the key of this client or of a server.
    public func refuseKey(_ fingerprint: [UInt8], note: String) async throws(CordwoodError) {
        var request = Cordwood_V1_RefuseKeyRequest()
        request.key = .init(fingerprint: fingerprint, note: note)
        try await call(request)
    }

    /// Accepts a key again.
    ///
    /// - Returns: Whether it was refused.
    @discardableResult
    public func acceptKey(_ fingerprint: [UInt8]) async throws(CordwoodError) -> Bool {
        let request = Cordwood_V1_AcceptKeyRequest(fingerprint: fingerprint)
        let answer = try await call(request)
        return answer.wasRefused
    }
}
