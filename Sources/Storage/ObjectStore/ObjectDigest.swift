// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Crypto
internal import NIOHTTP1

/// The checksums of an object, with which a store proves that it has the object's bytes.
struct ObjectDigest {
    /// The header with which a store verifies and confirms ``checksum``.
    static let checksumHeader = "x-amz-checksum-crc32c"

    private var hasher = Insecure.MD5()
    private var crc: UInt32 = 0

    mutating func add(_ bytes: [UInt8]) {
        bytes.withUnsafeBytes { hasher.update(bufferPointer: $0) }
        crc = CRC32C.checksum(bytes, seed: crc)
    }

    var md5: [UInt8] { Array(hasher.finalize()) }

    /// The CRC-32C in Base64.
    var checksum: String {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(crc)
        return Base64.encode(bytes)
    }

    /// Whether the ETag of a response is the MD5, as it is for a plain upload without KMS.
    func matchesETag(of response: Reply) -> Bool {
        response.headers.first(name: "etag")?.lowercased().filter { $0 != "\"" }
            == Hexadecimal.text(md5)
    }

    /// Whether a response confirms the checksum; the ETag rules out a gateway that reflects headers.
    func matchesChecksum(of response: Reply) -> Bool {
        response.headers.contains(name: "etag")
            && response.headers.first(name: Self.checksumHeader) == checksum
    }
}
