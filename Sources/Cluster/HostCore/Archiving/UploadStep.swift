// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
internal import Buckets
package import CommitLog
package import Replication

/// A step of a log's upload, which runs on a thread that may wait for the bucket.
package struct UploadStep: Sendable {
    package let group: RaftGroupID
    let upload: Upload
    let bucket: any Bucket

    /// Runs the step; blocks, and returns the upload with its new progress.
    package func run(pacing: any Pacing = NoPacing()) -> Result<Upload, Upload.Failure> {
        var upload = upload
        return Result { () throws(Upload.Failure) in
            try upload.step(bucket, pacing: pacing)
            return upload
        }
    }
}

/// An event of a ``ReplicaArchiver``, for the server's log and the simulator's checks.
package enum ArchiveEvent: Sendable {
    /// An upload has finished, and the entry that records its objects was appended to the log.
    case uploaded
    /// The leadership or the log has changed during the upload, so the uploaded objects are never
    /// used.
    case fenced
    /// An upload has failed for the first time since the last success, or with a different error.
    case failed(String)
    /// An upload has succeeded after a failure.
    case resumed
}
