// SPDX-License-Identifier: Apache-2.0

public import ClusterCore

/// A store's membership in its cluster.
public struct StoreMembership: Sendable, Equatable {
    /// The cluster's id, which is the id of its founding store.
    public var cluster: StoreID
    /// This server's number in the cluster.
    public var server: UInt32
    /// The current start; the server increments its incarnation before it does anything else.
    public var start = StartID.admission
    /// The starts that the cluster may have on record; includes the current start once it is submitted.
    public var lineage = StartLineage()

    package init(cluster: StoreID, server: UInt32, start: StartID = .admission) {
        self.cluster = cluster
        self.server = server
        self.start = start
    }
}

/// The lines of `cluster.id`: a header, the cluster id, the server's number, the incarnation and
/// the mark of the current start, and then the incarnation and mark of each start in the lineage.
extension StoreMembership {
    private static let header = "cordwood-cluster-2"
    /// The header line of files without a lineage.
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
            // The file has no checksum. If damage lowered the incarnation, this store would look
            // like a stale copy.
            self.start.incarnation = lineage.starts.map(\.incarnation).reduce(
                start.incarnation, max)
        case Self.earlierHeader[...] where lines.count == 5:
            // This format has no lineage, so the lineage begins at the stored start.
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
