// SPDX-License-Identifier: Apache-2.0

public import RaftCore
public import Records

/// Records at the start of a log that exceeded its retention settings at one moment.
public struct ExpiredRecords: Sendable, Equatable {
    public let group: RaftGroupID
    /// The replica whose log was examined.
    public let replica: ReplicaID
    /// The offset after the last expired record.
    public let end: Offset
}
