// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
internal import Buckets
package import Replication

/// A step of an upload, which the owner runs on a thread that may wait for the bucket.
package struct UploadStep: Sendable {
    package let group: GroupID
    let upload: Upload
    let bucket: any Bucket

    /// Blocks; returns the upload after the step.
    package func run() -> Result<Upload, Upload.Failure> {
        var upload = upload
        return Result { () throws(Upload.Failure) in
            try upload.step(bucket)
            return upload
        }
    }
}

/// A step of an archiver, for logs and for the simulator's checks.
package enum ArchiveEvent: Sendable {
    /// The state of an upload was appended.
    case uploaded
    /// The leader has changed, or its log, so that the upload has left only garbage.
    case fenced
    /// The first failure since the last success, or one of another kind.
    case failed(String)
    case resumed
}
