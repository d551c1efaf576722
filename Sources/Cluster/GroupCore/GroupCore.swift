// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Participation

// The coordinator of consumer groups, as a pure state machine.
//
//     requests, ticks, outcomes of appends ──▶ GroupCore ──▶ answers, records to append, observations
//     records of the log ──────────replay──▶      │
//                                                 └── a Group each: membership, offsets
//
// `GroupCore` coordinates groups of Kafka's classic protocol (`ClassicGroup`) and of its consumer
// protocol (`ConsumerGroup`), and stores the states of share groups (`ShareTable`). It has no thread,
// clock or disk: its owner appends its `GroupRecord`s to a log, reports when they are durable, calls it at
// its next deadline, and delivers its answers.

/// The coordinator of consumer groups.
///
/// One owner calls it, from one thread at a time. The owner
///
/// 1. replays the records of the log in order, then calls ``finishReplay(at:)``; until then requests are
///    answered with ``GroupError/coordinatorLoadInProgress``;
/// 2. passes in inputs, with time that never goes back, and performs the effects in order;
/// 3. appends the records of ``Effect/append(_:_:)`` to the log in the order of the effects, and
///    passes in ``Input/appended(_:at:)`` or ``Input/appendFailed(_:at:)`` for each, in the same
///    order;
/// 4. passes in ``Input/tick(at:)`` no later than at ``nextDeadline``.
public struct GroupCore: Sendable {
    /// An input of the coordinator.
    public enum Input: Sendable {
        case request(RequestID, GroupRequest, at: GroupTime)
        /// The records of this append are durable, and every earlier append has ended.
        case appended(AppendToken, at: GroupTime)
        /// The append failed; its records are not known to be durable.
        case appendFailed(AppendToken, at: GroupTime)
        /// Time has passed.
        case tick(at: GroupTime)
        /// The caller has given up; a request that still waits gets no answer.
        case abandoned(RequestID, at: GroupTime)
        /// A topic was deleted; its committed offsets are deleted too.
        case topicDeleted(UInt128, at: GroupTime)
        /// The server's topics, after the replay and after each change; never older than the last.
        ///
        /// They are confirmed if the server has caught up with the metadata since the replay.
        case topics(GroupTopics, isConfirmed: Bool, at: GroupTime)
    }

    /// An effect for the owner to perform, in the order given.
    public enum Effect: Sendable, Equatable {
        /// Each request gets exactly one answer, unless it was abandoned.
        case answer(RequestID, GroupResponse)
        /// Make these records durable: all of them or none.
        case append([GroupRecord], AppendToken)
        case observe(GroupObservation)
    }

    /// The state that all groups share, with the settings.
    var turn: Turn
    var groups = GroupTable()
    var deadlines = BinaryHeap<Deadline>()
    /// Pending deletions of groups, by request.
    var deletions: [RequestID: Deletion] = [:]
    /// The topics with replayed offsets that the server did not know then: deleted ones, or new ones.
    public var unknownTopics: Set<UInt128> = []
    /// Whether all records were replayed.
    var isServing = false
    /// The time of the next check for expired offsets; `nil` if none can expire.
    var nextRetentionCheck: Int64?
    /// The commits that wait for the coordinators of their transactions.
    var gate = AdmissionGate<(RequestID, OffsetCommit)>()
    var inquiries: InquirySchedule
    /// Whether any group may have pending offsets.
    var mayHavePending = false
    var participantEffects: [ParticipantEffect] = []

    /// The progress of one request to delete groups.
    struct Deletion: Sendable {
        var errors: [GroupError?]
        var waitingCount: Int
    }

    /// A coordinator without groups.
    ///
    /// - Parameters:
    ///   - settings: The coordinator's settings.
    ///   - seed: The seed of member ids. It must differ at each start of a server, so that no id is
    ///     given twice.
    public init(settings: GroupSettings = GroupSettings(), seed: UInt64) {
        turn = Turn(settings: settings, seed: seed)
        inquiries = InquirySchedule(interval: settings.inquiryInterval)
    }

    // MARK: Inputs

    /// Processes an input and returns its effects.
    ///
    /// - Parameters:
    ///   - input: The input; its time is not before that of the previous one.
    ///   - effects: The effects are appended here, in the order in which to perform them.
    public mutating func receive(_ input: Input, into effects: inout [Effect]) {
        swap(&effects, &turn.effects)
        defer { swap(&effects, &turn.effects) }
        switch input {
        case .request(let id, let request, let time):
            begin(at: time)
            guard isServing else {
                return turn.answer(id, request.refused(.coordinatorLoadInProgress))
            }
            perform(request, id)
        case .appended(let token, let time):
            begin(at: time)
            end(turn.endAppend(token), isDurable: true)
        case .appendFailed(let token, let time):
            begin(at: time)
            end(turn.endAppend(token), isDurable: false)
        case .tick(let time):
            begin(at: time)
            tick()
        case .abandoned(let request, let time):
            begin(at: time)
            guard let group = turn.abandon(request) else { return }
            change(group) { group, turn in group.withClassic(&turn) { $0.abandon(request, &$1) } }
        case .topicDeleted(let topicID, let time):
            begin(at: time)
            deleteTopic(topicID)
        case .topics(let topics, let isConfirmed, let time):
            begin(at: time)
            guard isConfirmed || topics.all != turn.topics.all else { return }
            turn.topics = topics
            if isConfirmed { turn.awaitsTopicConfirmation = false }
            for id in groups.ids where groups[id]?.membership.consumer?.members.isEmpty == false {
                change(id) { group, turn in group.withConsumer(&turn) { $0.compareTopics($1) } }
            }
        }
    }

    /// The monotonic time at which ``Input/tick(at:)`` is needed next; `nil` if no timer runs.
    ///
    /// It may be earlier than the first timer that is due.
    public var nextDeadline: Int64? {
        [deadlines.first?.time, nextRetentionCheck, mayHavePending ? inquiries.nextTime : nil]
            .compactMap(\.self).min()
    }

    /// Returns the tasks for the owner since the last call.
    package mutating func takeTasks() -> [CoordinatorTask] {
        defer { turn.tasks = [] }
        return turn.tasks
    }

    /// An estimate of the memory of all groups, in bytes.
    package var footprint: Int { groups.footprint }

    /// Whether new groups are refused; the last tenth of the memory is left to existing ones.
    package var refusesNewGroups: Bool {
        groups.count >= turn.settings.groupsMax
            || groups.footprint >= turn.settings.footprintMax / 10 * 9
    }

    mutating func begin(at time: GroupTime) {
        // Keep the monotonic time from going back; the wall clock may.
        let earliest = turn.time.milliseconds
        turn.time = time
        turn.time.milliseconds = max(time.milliseconds, earliest)
    }

    /// Changes an existing group, then removes it if nothing is left of it, or schedules its timer.
    @discardableResult
    mutating func change<Result>(
        _ id: String, _ body: (inout Group, inout Turn) -> Result
    ) -> Result? {
        turn.wakeTime = nil
        turn.room = turn.settings.footprintMax - groups.footprint
        var isForgotten = false
        var wakeTime: Int64?
        let result = groups.change(id) { group in
            let result = body(&group, &turn)
            var earliest = turn.wakeTime
            switch group.removal(turn.settings) {
            case .atOnce: isForgotten = true
            case .at(let time): earliest = min(earliest ?? time, time)
            case nil: break
            }
            if !isForgotten, let earliest, earliest < group.wakeTime ?? .max {
                group.wakeTime = earliest
                wakeTime = earliest
            }
            return result
        }
        if isForgotten {
            groups.remove(id)
            turn.observe(.groupRemoved(group: id))
        }
        if let wakeTime { schedule(id, at: wakeTime) }
        return result
    }

    /// Schedules the next timer of a group.
    private mutating func schedule(_ id: String, at wakeTime: Int64) {
        deadlines.insert(Deadline(time: wakeTime, group: id))
        if deadlines.count > 2 * groups.count + 64 {
            deadlines.removeAll { groups[$0.group]?.wakeTime != $0.time }
        }
    }

    private mutating func tick() {
        // Handle each group once: a timer that is due again at once waits for the next tick, so
        // that no group can starve the others.
        var due: [Deadline] = []
        while let first = deadlines.first, first.time <= turn.now {
            _ = deadlines.popFirst()
            due.append(first)
        }
        for deadline in due where groups[deadline.group]?.wakeTime == deadline.time {
            change(deadline.group) { group, turn in
                group.wakeTime = nil
                group.expire(&turn)
            }
        }
        inquireIfDue()
        guard let check = nextRetentionCheck, check <= turn.now else { return }
        nextRetentionCheck = turn.now + max(turn.settings.offsetRetentionCheckInterval, 1)
        guard turn.time.countsAge else { return }
        for id in groups.ids {
            change(id) { group, turn in group.expireOffsets(&turn) }
        }
    }
}

/// The time of a group's next timer.
///
/// If a group sets an earlier timer, its old deadline stays in the heap. So a deadline is valid only if
/// it is the group's ``Group/wakeTime``.
struct Deadline: Comparable, Sendable {
    var time: Int64
    var group: String

    static func < (left: Deadline, right: Deadline) -> Bool {
        (left.time, left.group) < (right.time, right.group)
    }
}
