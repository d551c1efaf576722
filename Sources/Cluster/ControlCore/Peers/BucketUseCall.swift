// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Completions

/// Asks a server whether it reaches the cluster's bucket.
struct BucketUseCall: PeerCall, EmptyPayload {
    /// One byte: 1 if the server reaches the bucket, and otherwise 0.
    struct Response: ByteCodable {
        var isInUse: Bool
    }

    static let kind = PeerCallKind.bucketUse
    static let timeout = Duration.seconds(5)
}

extension BucketUseCall.Response {
    init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        isInUse = try reader.read()
    }

    func append(to bytes: inout [UInt8]) { bytes.write(isInUse) }
}
