// SPDX-License-Identifier: Apache-2.0

package import CommitLog

/// An error of a ``UnifiedLog``, which distinguishes failures of the disk from failures of the
/// bucket.
package enum UnifiedLogError: Error, Equatable {
    /// The local log has failed, or has refused the request.
    case local(LogError)
    /// The call needs records that exist only in the bucket, but no bucket was provided.
    case needsBucket
    /// The bucket cannot be used at present; a retry may succeed.
    ///
    /// - Parameter reason: The rest of a message that begins with "the bucket".
    case bucketUnavailable(reason: String)
    /// An object is missing or damaged; the associated value names the offsets that cannot be read.
    case objectLost(Damage)
    /// The object store refuses to return an object; a retry succeeds once an operator has restored
    /// the object or its KMS key.
    case objectUnreadable(Damage)

    /// The reason why the bucket could not be read; `nil` for a local error or a lost object.
    package var bucketFailure: String? {
        switch self {
        case .needsBucket: Self.missingBucketReason
        case .bucketUnavailable(let reason): reason
        case .objectUnreadable(let damage): "cannot be read: \(damage.reason)"
        case .local, .objectLost: nil
        }
    }

    /// The error text for a server without a bucket; it follows the words "the bucket".
    private static let missingBucketReason = "has these records, but remote.bucket is not set"
}

extension UnifiedLogError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .local(let error): error.description
        case .needsBucket: "the bucket \(Self.missingBucketReason)"
        case .bucketUnavailable(let reason): "the bucket \(reason)"
        case .objectLost(let damage): damage.description
        case .objectUnreadable(let damage): "the bucket cannot be read: \(damage.reason)"
        }
    }
}
