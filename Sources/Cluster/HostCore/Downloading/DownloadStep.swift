// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import CommitLog
package import Replication

/// A step of a segment's download, which runs on a thread that may wait for the bucket.
package struct DownloadStep: Sendable {
    package let group: RaftGroupID
    let download: Download

    /// Runs the step; blocks, and returns the failure that has ended the download, if any.
    package func run(pacing: any Pacing = NoPacing()) -> Download.Failure? {
        do throws(Download.Failure) {
            try download.step(pacing: pacing)
            return nil
        } catch {
            return error
        }
    }
}

/// An event of a downloader, for the server's log.
package enum DownloadEvent: Sendable {
    /// The replica has all its records on disk again.
    case finished
    /// A download has failed for the first time since the last success, or with a different error.
    case failed(String)
}
