// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Participation
internal import Records

/// The state that all groups share while an input is processed: time, effects, pending appends.
struct Turn: Sendable {
    let settings: GroupSettings
    var time = GroupTime(milliseconds: 0, wallTime: .init(milliseconds: 0))
    var generator: SplitMix64
    var effects: [GroupCore.Effect] = []
    var tasks: [CoordinatorTask] = []
    /// Pending appends, in order.
    private(set) var appends: [PendingAppend] = []
    private var lastToken: UInt64 = 0
    /// The number of those with records of pending offsets.
    private var pendingWriteCount = 0
    /// The groups of the joins and syncs that wait, by request.
    private(set) var waiting: [RequestID: String] = [:]
    /// The earliest timer that the current group has asked for since this was `nil`.
    var wakeTime: Int64?
    /// The bytes by which the current group may grow within ``GroupSettings/footprintMax``.
    var room = Int.max
    /// The topics that the server knows.
    var topics = GroupTopics()
    /// Whether ``topics`` may be older than the topics of the previous coordinator.
    var awaitsTopicConfirmation = false

    init(settings: GroupSettings, seed: UInt64) {
        self.settings = settings
        generator = SplitMix64(seed: seed)
    }

    /// Whether a member may grow by some bytes; those of a group may exceed the limit by a tenth, so
    /// that their rebalances continue.
    func hasRoom(for growth: Int, isMember: Bool) -> Bool {
        growth <= 0 || growth - (isMember ? settings.footprintMax / 10 : 0) <= room
    }

    /// The monotonic time, in milliseconds.
    var now: Int64 { time.milliseconds }

    /// Asks for a timer of the current group.
    mutating func wake(at deadline: Int64) {
        wakeTime = min(wakeTime ?? deadline, deadline)
    }

    mutating func observe(_ observation: GroupObservation) {
        effects.append(.observe(observation))
    }

    mutating func answer(_ request: RequestID, _ response: GroupResponse) {
        effects.append(.answer(request, response))
    }

    // MARK: Requests that wait for other members

    mutating func wait(_ request: RequestID, in group: String) {
        waiting[request] = group
    }

    /// Answers a request, and removes it from those that wait.
    mutating func finish(_ request: RequestID, _ response: GroupResponse) {
        waiting[request] = nil
        answer(request, response)
    }

    /// Removes a waiting request and returns its group.
    mutating func abandon(_ request: RequestID) -> String? {
        waiting.removeValue(forKey: request)
    }

    // MARK: Appends

    mutating func append(_ records: [GroupRecord], _ purpose: PendingAppend.Purpose) {
        precondition(!records.isEmpty, "an append has records")
        lastToken += 1
        if records.contains(where: \.isPending) { pendingWriteCount += 1 }
        let token = AppendToken(rawValue: lastToken)
        appends.append(PendingAppend(token: token, records: records, purpose: purpose))
        effects.append(.append(records, token))
    }

    /// Removes a finished append, which must be the first one.
    mutating func endAppend(_ token: AppendToken) -> PendingAppend {
        precondition(
            appends.first?.token == token,
            "append \(token.rawValue) ended, but \(String(describing: appends.first?.token)) is first"
        )
        if appends[0].records.contains(where: \.isPending) { pendingWriteCount -= 1 }
        return appends.removeFirst()
    }

    /// Whether an append that is under way changes pending offsets.
    var hasPendingWrites: Bool { pendingWriteCount > 0 }

    /// The partitions in a group's pending commits for which a condition holds.
    func partitionsUnderWay(
        in group: String, where holds: (CommittedOffset) -> Bool = { _ in true }
    ) -> [TopicPartition] {
        var found: [TopicPartition] = []
        var seen: Set<TopicPartition> = []
        for append in appends where append.group?.isSame(as: group) == true {
            for case .offset(_, let partition, let committed?) in append.records
            where holds(committed) && seen.insert(partition).inserted {
                found.append(partition)
            }
        }
        return found
    }

    /// The topics whose offsets are being deleted.
    var topicsUnderDeletion: [UInt128] {
        appends.compactMap { append in
            if case .topicDeletion(let topicID) = append.purpose { topicID } else { nil }
        }
    }

    /// Makes a unique member id: a prefix and 122 random bits.
    mutating func makeMemberID(_ prefix: String) -> String {
        let high = generator.next() & 0xffff_ffff_ffff_0fff | 0x4000
        let low = generator.next() & 0x3fff_ffff_ffff_ffff | 0x8000_0000_0000_0000
        func digits(_ value: UInt64, _ count: Int) -> String {
            Hexadecimal.text(value & (~0 >> (64 - 4 * UInt64(count))), digits: count)
        }
        let random = [
            digits(high >> 32, 8), digits(high >> 16, 4), digits(high, 4), digits(low >> 48, 4),
            digits(low, 12),
        ]
        return prefix + "-" + random.joined(separator: "-")
    }
}

/// Records on their way to the log, with the purpose that decides what follows.
struct PendingAppend: Sendable {
    enum Purpose: Sendable {
        /// The assignments of a generation.
        case assignments(group: String, generation: Int32)
        /// A static member's new id, for the request that waits for it.
        case replacement(Replacement)
        /// A generation without members; no request waits for it.
        case emptiness(group: String)
        /// Changes of a group with the consumer protocol.
        case membership(group: String)
        case commit(RequestID, group: String, errors: [GroupError?])
        case offsetDelete(RequestID, group: String, errors: [GroupError?])
        /// A group that a request deletes; `row` is its index in the request.
        case deletion(RequestID, group: String, row: Int)
        /// A group that has nothing left but its generation.
        case removal(group: String)
        /// Expired offsets.
        case expiry(group: String, count: Int)
        /// Offsets of a deleted topic.
        case topicDeletion(UInt128)
        case transactionEnd(TransactionEnd)
        case shareState(RequestID, group: String, loaded: ShareState?)
    }

    /// The end of a transaction in a group.
    struct TransactionEnd: Sendable {
        var request: RequestID
        var group: String
        var transaction: TransactionIdentity
        /// Whether the transaction has pending offsets; otherwise the group need not exist.
        var closes: Bool
    }

    /// A static member that came back under a new id.
    struct Replacement: Sendable {
        var group: String
        var generation: Int32
        var request: RequestID
        var newID: String
        /// The member as it was.
        var replaced: Member
        var supportsSkippingAssignment: Bool
    }

    var token: AppendToken
    var records: [GroupRecord]
    var purpose: Purpose

    /// The group that the append belongs to, which stays in memory until it ends; `nil` if it
    /// concerns many.
    var group: String? {
        switch purpose {
        case .assignments(let group, _), .emptiness(let group), .removal(let group),
            .expiry(let group, _), .commit(_, let group, _), .offsetDelete(_, let group, _),
            .deletion(_, let group, _), .membership(let group), .shareState(_, let group, _):
            group
        case .replacement(let replacement): replacement.group
        case .topicDeletion: nil
        case .transactionEnd(let end): end.closes ? end.group : nil
        }
    }
}
