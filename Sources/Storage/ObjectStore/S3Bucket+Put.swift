// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Bytes
internal import NIOHTTP1

// An upload succeeds only with proof that the store has its bytes: the ETag is their MD5, the store
// confirms their CRC-32C, or they are read back.
extension S3Bucket {
    private static let encryptionHeader = "x-amz-server-side-encryption"
    /// The most bytes that one request reads back.
    private static let readBackSize = 8 << 20

    func put(_ key: String, _ content: ObjectContent) throws(BucketError) {
        var digest = ObjectDigest()
        try content.write { bytes throws(BucketError) in
            try client.checkOpen()
            digest.add(bytes)
        }
        let call = Call(
            kind: .put, key: folder + key, headers: headers(for: digest), content: content)
        let response = try client.perform(call, timeout: timeout) { response in
            response.status == 200 && response.isBlank ? response : nil
        }
        let encryption = response.headers.first(name: Self.encryptionHeader)
        if encryption.flatMap(BucketSettings.Encryption.init)?.usesKMS == true { client.noteKMS() }
        let isProven = digest.matchesETag(of: response) || digest.matchesChecksum(of: response)
        if !isProven, try !readsBack(key, size: content.size, as: digest) {
            throw call.unconfirmed(
                "the upload was acknowledged, but the store does not have its bytes")
        }
        guard let wanted = call.headers[Self.encryptionHeader], encryption != wanted else { return }
        throw BucketError(
            .response,
            "\(call.summary): the store did not encrypt the object with \(wanted); check "
                + "remote.encryption")
    }

    private func headers(for digest: ObjectDigest) -> [String: String] {
        let settings = client.settings
        var headers = ["content-md5": Base64.encode(digest.md5)]
        // Some stores refuse this header, so it is sent only where the ETag will prove nothing.
        if client.usesKMS { headers[ObjectDigest.checksumHeader] = digest.checksum }
        if settings.encryption != .default {
            headers[Self.encryptionHeader] = settings.encryption.rawValue
        }
        if !settings.encryptionKey.isEmpty {
            headers[Self.encryptionHeader + "-aws-kms-key-id"] = settings.encryptionKey
        }
        return headers
    }

    /// Whether an object exists and has exactly the bytes of a digest.
    private func readsBack(_ key: String, size: Int, as expected: ObjectDigest) throws(BucketError)
        -> Bool
    {
        var found = ObjectDigest()
        // The last range passes the expected end, so that a longer object has another digest.
        for start in stride(from: 0, through: size, by: Self.readBackSize) {
            do throws(BucketError) {
                found.add(try get(key, range: start..<start + Self.readBackSize))
            } catch  where error.reason == .missingObject {
                return false
            }
        }
        return found.md5 == expected.md5
    }
}
