// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import RaftCore
internal import Records

// Retention in two steps, for nodes whose log settings may be out of date:
//
//     find expired records ──▶ the owner updates the settings ──▶ delete those that are still expired
//
// Invariant: a record is deleted only under settings that were current at some moment after the record
// was committed. So a record that was written after retention was raised never meets the old value.
extension ReplicaNode {
    /// Deletes records of an ``Output/expired(_:)``, as far as the present settings still expire them.
    public func applyRetention(to expired: [ExpiredRecords]) {
        let countsAge = now.countsAge
        for records in expired {
            guard let replica = replicas[records.group], replica.id == records.replica else {
                continue
            }
            applyRetention(of: replica, upTo: records.end, countsAge: countsAge)
            if replica.log.needsBackgroundSync { schedule(replica) }
        }
    }

    /// Finds the expired records of all logs, and deletes them or asks for confirmation.
    func checkRetention() {
        let countsAge = now.countsAge
        var expired: [ExpiredRecords] = []
        for replica in sortedReplicas {
            // This also retries a log start that the group has not been told yet.
            let limit = settings.confirmsRetention ? Offset.zero : replica.log.highWatermark
            applyRetention(of: replica, upTo: limit, countsAge: countsAge)
            guard settings.confirmsRetention, let end = replica.expiredEnd(countsAge: countsAge)
            else { continue }
            expired.append(ExpiredRecords(group: replica.group, replica: replica.id, end: end))
        }
        if !expired.isEmpty { outputs.append(.expired(expired)) }
    }

    private func applyRetention(of replica: Replica, upTo limit: Offset, countsAge: Bool) {
        let start = replica.log.logStartOffset
        call(replica) { $0.applyRetention(upTo: limit, countsAge: countsAge, into: &$1) }
        if replica.log.logStartOffset != start { noteChanged(replica) }
    }
}
