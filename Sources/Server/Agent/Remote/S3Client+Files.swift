// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Faults
package import Logging
package import ObjectStore

extension S3Client {
    /// A client that reads `remote.credentials_file` from this machine's disk.
    package convenience init(settings: BucketSettings, logger: Logger) throws(BucketError) {
        try self.init(settings: settings, userAgent: Release.userAgent, logger: logger) {
            path, mayBePublic throws(BucketError) in
            let file = SecretFile(
                path: path, key: "remote.credentials_file", hint: "", mayBePublic: mayBePublic)
            do throws(Fault) {
                return try file.readText()
            } catch {
                let parts = [error.message, error.hint ?? ""].filter { !$0.isEmpty }
                throw BucketError(.credentials, parts.joined(separator: "; "))
            }
        }
    }
}
