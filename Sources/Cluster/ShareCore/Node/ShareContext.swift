// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore

/// The state that is common to all share sessions and share partition leaders of a server.
///
/// It consists of the host, the timers, the memory budget and the loaded share partitions.
final class ShareContext {
    unowned let host: any ShareHost
    /// The scheduler of the sessions and the share partition leaders.
    ///
    /// A session or leader runs when it is woken, or when its timer expires.
    let agenda = Agenda()
    /// The memory limit for sessions, share partition leaders and in-flight records together, in
    /// bytes.
    let footprintMax: Int
    /// The estimated memory of all sessions and share partition leaders, in bytes.
    var sessionAndLeaderFootprint = 0
    /// The estimated memory of all in-flight records, in bytes.
    ///
    /// In-flight records have their own part of the memory budget.
    var recordFootprint = 0
    /// The share partitions whose dead letters cannot be written, with the reasons.
    var deadLetterErrors: [ShareKey: String] = [:]
    private var configs = GroupConfigs()
    /// A counter that increases whenever the settings of any group change.
    private(set) var configsVersion = 0
    /// For each partition, the leaders of its share partitions: one per share group, oldest first.
    private var leaders: [GroupPartition: [SharePartitionLeader]] = [:]

    init(_ host: any ShareHost, footprintMax: Int) {
        self.host = host
        self.footprintMax = footprintMax
    }

    var now: Int64 { host.time.milliseconds }

    /// Whether sessions and share partition leaders may take `bytes` more bytes of memory.
    func hasMemory(for bytes: Int) -> Bool {
        bytes <= 0
            || bytes <= ShareNode.sessionAndLeaderLimit(of: footprintMax)
                - sessionAndLeaderFootprint
    }

    /// The bytes of the memory budget that are still free for in-flight records.
    var freeRecordBytes: Int {
        max(0, footprintMax - ShareNode.sessionAndLeaderLimit(of: footprintMax) - recordFootprint)
    }

    // MARK: Settings

    func settings(of group: String) -> ShareSettings { ShareSettings(of: group, in: configs) }

    /// Reads the groups' current settings, and passes any change on to the share partition leaders.
    func refreshSettings() {
        let current = host.groupConfigs
        let hasChanged = current != configs
        // Assign the settings even if they are equal. The host's copy and this copy then share
        // their storage, which makes the next comparison fast.
        configs = current
        guard hasChanged else { return }
        configsVersion += 1
        for leader in allLeaders {
            leader.refreshSettings()
        }
    }

    // MARK: Leaders

    var allLeaders: [SharePartitionLeader] { leaders.values.joined().sorted { $0.id < $1.id } }

    func leaders(of partition: GroupPartition) -> [SharePartitionLeader] {
        leaders[partition] ?? []
    }

    func leader(of key: ShareKey) -> SharePartitionLeader? {
        leaders[key.partition]?.first { $0.key == key }
    }

    /// Returns the leader of a share partition, and creates it if necessary.
    ///
    /// A newly created ``SharePartitionLeader`` begins to load its state at once.
    func openLeader(of key: ShareKey) throws(Fault) -> SharePartitionLeader {
        if let leader = leader(of: key) { return leader }
        let log = try host.logState(of: key.partition)
        guard hasMemory(for: SharePartitionLeader.baseSize(of: key)) else {
            throw Fault(
                .overloaded, "the share groups have used up memory.share_groups",
                hint: "Delete unused share groups, or raise memory.share_groups.")
        }
        if leaders[key.partition] == nil { host.setWatched(key.partition, true) }
        let leader = SharePartitionLeader(key, log, self)
        leaders[key.partition, default: []].append(leader)
        return leader
    }

    func remove(_ leader: SharePartitionLeader) {
        let partition = leader.key.partition
        agenda.remove(leader.id)
        deadLetterErrors[leader.key] = nil
        leaders[partition]?.removeAll { $0 === leader }
        guard leaders[partition]?.isEmpty == true else { return }
        leaders[partition] = nil
        host.setWatched(partition, false)
    }
}
