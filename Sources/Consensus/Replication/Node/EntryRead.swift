// SPDX-License-Identifier: Apache-2.0

public import CommitLog
internal import RaftCore
internal import Records

/// Entries to read from a log, for a follower that is far behind.
public struct EntryRead: Sendable {
    /// The group of the replica that asks.
    let group: RaftGroupID
    let id: ReplicaID
    var request: StoredRequest
    private let reader: EntryReader

    init(replica: Replica, request: StoredRequest, reader: EntryReader) {
        group = replica.group
        id = replica.id
        self.request = request
        self.reader = reader
    }

    /// Whether the entries are for a replica that is being built or is far behind, and can wait.
    package var isCopy: Bool { request.isCopy }

    /// The same read, of at most so many bytes unless its first entry is larger.
    package func limited(to size: Int) -> EntryRead {
        var read = self
        read.request.bytesMax = min(request.bytesMax, size)
        return read
    }

    /// Reads the entries; blocks.
    ///
    /// Returns none if they cannot be read: the replica reports that, and the follower asks again.
    public func run() -> [LogEntry] {
        do throws(LogError) {
            // A copy of a compacted log takes as many messages as its frames need, not its indexes.
            return try reader.read(
                from: request.first, through: request.append == nil ? request.last : .max,
                bytesMax: request.bytesMax,
                countMax: request.last.next.distance(from: request.first))
        } catch {
            return []
        }
    }
}

extension StoredRequest {
    /// Whether other traffic comes before the entries.
    ///
    /// Repairs are small, and a follower without which nothing can be committed must not wait.
    var isCopy: Bool { append != nil && !isUrgent }
}
