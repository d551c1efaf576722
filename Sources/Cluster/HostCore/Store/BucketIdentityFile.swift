// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import Buckets
internal import Bytes
package import ClusterCore
package import Disk
package import Faults

/// The content of the file `cluster.bucket`, which identifies the cluster's data in the bucket.
///
/// The file has the cluster's identity token, and the location at which this server last found that
/// token. With the location, the server can tell an emptied bucket from wrong bucket settings.
/// `cordwood remote check` also reads the file; earlier releases ignore it.
package struct BucketIdentityFile: Sendable, Equatable {
    /// An identity token that the server has found in a bucket, with the bucket's location.
    package struct TokenLocation: Sendable, Equatable {
        package var token: UInt64
        /// The endpoint, the bucket and the prefix, in one line.
        package var location: String

        package init(token: UInt64, location: String) {
            self.token = token
            self.location = location
        }
    }

    /// The cluster's id.
    package var cluster: StoreID
    /// The token that identifies the cluster's data in the bucket; `nil` once the cluster has
    /// abandoned its bucket.
    package var token: UInt64?
    /// Whether another cluster has claimed this cluster's key prefix in the bucket, or has written
    /// a restore point there.
    package var isDisputed: Bool
    /// The token that this server last found in a bucket, and where it found the token.
    package var lastFound: TokenLocation?

    private static let fileName = "cluster.bucket"
    private static let header = "cordwood-bucket-mark-1"

    package init(of cluster: StoreID, _ remote: RemoteState, lastFound: TokenLocation?) {
        self.cluster = cluster
        self.lastFound = lastFound
        token = remote.token
        isDisputed = remote.isDisputed
    }

    /// Reads the file of a data directory; `nil` if it is missing or damaged.
    package static func read(in path: String, on fileSystem: any FileSystem) throws(Fault)
        -> BucketIdentityFile?
    {
        try LineFile(fileName, in: path, on: fileSystem).readLines().flatMap(Self.init(lines:))
    }

    init?(lines: [Substring]) {
        guard lines.count >= 4, lines[0] == Self.header,
            let cluster = StoreID(text: String(lines[1]))
        else { return nil }
        self.cluster = cluster
        token = UInt64(lines[2], radix: 16)
        isDisputed = lines[3] == "disputed"
        guard lines.count == 6, let token = UInt64(lines[4], radix: 16) else { return }
        lastFound = TokenLocation(token: token, location: String(lines[5]))
    }

    var lines: [String] {
        [
            Self.header, cluster.text, token.map { Hexadecimal.text($0, digits: 16) } ?? "none",
            isDisputed ? "disputed" : "undisputed",
        ] + (lastFound.map { [Hexadecimal.text($0.token, digits: 16), $0.location] } ?? [])
    }

    /// Checks a bucket, and returns the reason why the cluster cannot use it, if any; blocks.
    package func check(_ bucket: any Bucket) -> BucketError? {
        let folder = ClusterFolder(of: cluster, in: bucket)
        do throws(BucketError) {
            if let token { try folder.checkIdentity(token: token) }
            guard try !folder.claims().isEmpty || isDisputed else { return nil }
        } catch {
            return error
        }
        return BucketError(
            .bucket,
            "another cluster uses or claims the folder of cluster \(cluster.text): see cordwood "
                + "cluster status")
    }

    /// Replaces the file.
    package func write(in directory: DataDirectory) throws(Fault) {
        try directory.write(lines, to: Self.fileName)
    }
}
