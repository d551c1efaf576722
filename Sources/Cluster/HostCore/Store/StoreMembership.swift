// SPDX-License-Identifier: Apache-2.0

public import ClusterCore

/// The content of `cluster.id`: a data directory's membership in its cluster.
public struct StoreMembership: Sendable, Equatable {
    /// The cluster's id, which is the store id of the server that founded the cluster.
    public var cluster: StoreID
    /// This server's number in the cluster.
    public var server: UInt32
    /// The id of the server's current startup: a counter, called the incarnation, and a random
    /// number.
    ///
    /// A starting server increments the counter before it does anything else.
    public var start = StartID.admission
    /// The ids of this server's recent startups.
    ///
    /// The list begins with the last startup that the cluster is known to have recorded. The
    /// cluster may have recorded any of the later startups too.
    ///
    /// The current startup is added when the server asks the cluster to record it.
    public var lineage = StartLineage()

    package init(cluster: StoreID, server: UInt32, start: StartID = .admission) {
        self.cluster = cluster
        self.server = server
        self.start = start
    }
}

/// The format of `cluster.id`, which has these lines:
///
/// - the header
/// - the cluster id
/// - the server's number
/// - the counter (incarnation) of the server's current startup
/// - the random number of the current startup, in hexadecimal
/// - one line for each recent startup in `lineage`, with its counter and its random number
extension StoreMembership {
    private static let header = "cordwood-cluster-2"
    /// The header line of the earlier format, which does not list the server's recent startups.
    private static let earlierHeader = "cordwood-cluster-1"

    var lines: [String] {
        [
            Self.header, cluster.text, "\(server)", "\(start.incarnation)",
            String(start.mark, radix: 16),
        ] + lineage.starts.map { "\($0.incarnation) \(String($0.mark, radix: 16))" }
    }

    /// Reads the lines of a file; `nil` if they are invalid.
    init?(_ lines: [Substring]) {
        guard lines.count >= 5, let cluster = StoreID(text: String(lines[1])),
            let server = UInt32(lines[2]), let start = StartID(lines[3...4])
        else { return nil }
        self.init(cluster: cluster, server: server, start: start)
        switch lines[0] {
        case Self.header[...]:
            let starts = lines[5...].map { StartID($0.split(separator: " ")[...]) }
            guard let lineage = StartLineage(starts.compactMap(\.self)),
                lineage.starts.count == starts.count
            else { return nil }
            self.lineage = lineage
            // The file has no checksum, so use the highest startup counter in it. If damage had
            // lowered the current counter, this data directory would look like an outdated copy.
            self.start.incarnation = lineage.starts.map(\.incarnation).reduce(
                start.incarnation, max)
        case Self.earlierHeader[...] where lines.count == 5:
            // The earlier format has only the server's latest startup, so the list of recent
            // startups begins with that startup.
            lineage = StartLineage(since: start)
        default: return nil
        }
    }
}

extension StartID {
    fileprivate init?(_ fields: ArraySlice<Substring>) {
        guard fields.count == 2, let incarnation = fields.first.flatMap({ UInt64($0) }),
            incarnation < .max, let mark = fields.last.flatMap({ UInt64($0, radix: 16) })
        else { return nil }
        self.init(incarnation: incarnation, mark: mark)
    }
}
