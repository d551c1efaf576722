// SPDX-License-Identifier: Apache-2.0

package import ArchiveCore
package import Replication

/// A step of a download, which the owner runs on a thread that may wait for the bucket.
package struct DownloadStep: Sendable {
    package let group: GroupID
    let download: Download

    /// Blocks; returns the failure that has ended the download.
    package func run() -> Download.Failure? {
        do throws(Download.Failure) {
            try download.step()
            return nil
        } catch {
            return error
        }
    }
}

/// A step of a downloader, for logs.
package enum DownloadEvent: Sendable {
    /// The replica has all its records on disk again.
    case finished
    /// The first failure since the last success, or one of another kind.
    case failed(String)
}
