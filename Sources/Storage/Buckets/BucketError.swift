// SPDX-License-Identifier: Apache-2.0

/// A failed call of a bucket.
package struct BucketError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The causes that callers and operators handle differently.
    package enum Reason: String, Sendable {
        /// The store has answered that the bucket exists and the object does not.
        case missingObject = "missing_object"
        /// An object does not have the expected size, checksum or format.
        case damagedObject = "damaged_object"
        /// The store has the object but refuses to read it: a lifecycle rule has archived it, or its
        /// KMS key cannot be used.
        case unreadableObject = "unreadable_object"
        /// The bucket does not exist, or belongs to no cluster with this id.
        case bucket
        /// The bucket is in another region.
        case region
        /// The credentials are missing, unknown or expired, or the signature is wrong.
        case credentials
        /// The store refuses the time of this server.
        case clock
        /// The credentials do not permit the call.
        case permission
        /// No connection, no response in time, or an error of the store.
        case unavailable
        /// The response does not follow the protocol.
        case response
        /// The content of an upload cannot be read.
        case content
        /// The server is stopping.
        case stopped
    }

    package var reason: Reason
    /// One line for an operator, which names the setting to check and contains no secret.
    package var description: String

    package init(_ reason: Reason, _ description: String) {
        self.reason = reason
        self.description = description
    }
}
