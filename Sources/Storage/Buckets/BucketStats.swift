// SPDX-License-Identifier: Apache-2.0

/// Counts since the start of a client; each attempt and each page of a listing is a request.
package struct BucketStats: Sendable, Equatable {
    package var puts = 0
    package var gets = 0
    package var deletes = 0
    package var lists = 0
    /// The attempts that failed, also for lack of credentials; a missing object is no failure.
    package var failedAttempts = 0
    /// The bytes in the bodies of requests.
    package var bytesSent = 0
    /// The bytes in the bodies of complete responses.
    package var bytesReceived = 0

    package init() {}
}
