// SPDX-License-Identifier: Apache-2.0

package import Records

/// How urgent an upload is; the most urgent value sorts first.
package enum UploadNeed: Sendable, Comparable {
    /// The upload goes before all uploads that have a waiting time.
    case immediate
    /// The oldest data to upload dates from this time.
    case waiting(since: Timestamp)
}
