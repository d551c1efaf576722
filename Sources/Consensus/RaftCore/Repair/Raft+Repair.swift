// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Repair of unreadable entries.
//
// An index and a term identify an entry, so any member's copy will do, whatever its role and its term.
// Only if the term is lost too, the leader has to say which entry is the committed one.

extension Raft {
    /// Requests the entries that have just become unreadable.
    mutating func noteDamage(first: LogIndex, last: LogIndex, into effects: inout [Effect]) {
        guard first > startIndex, first <= last, last <= commit else { return }
        damaged.add(first: first, last: last)
        wake(into: &effects)
        requestRepair(into: &effects)
    }

    /// Asks a member for damaged entries, if that is due.
    mutating func requestRepair(into effects: inout [Effect]) {
        guard !damaged.isEmpty else { return }
        var sources = damaged.hasUnknownTerms ? [] : configuration.members
        if let leader, !sources.contains(leader) { sources.append(leader) }
        sources.removeAll { $0 == id }
        guard let next = damaged.nextAttempt(among: sources, interval: settings.heartbeatTicks)
        else { return }
        marks.insert(.repairRequested)
        send(
            .repairRequest(RepairRequest(first: next.range.first, last: next.range.last)),
            to: next.member, into: &effects)
    }

    /// Sends entries to a member whose copies are damaged.
    mutating func receive(
        _ request: RepairRequest, from member: ReplicaID, into effects: inout [Effect]
    ) {
        // The message would reveal a term that is not saved yet.
        guard savedVersion == version, installing == nil else { return }
        let last = min(request.last, leads ? commit : durableIndex)
        guard request.first > startIndex, request.first <= last else { return }
        guard damaged.range(with: request.first) == nil else { return }
        effects.append(
            .sendStored(
                StoredRequest(
                    to: member, term: term, first: request.first, last: last,
                    bytesMax: settings.messageBytesMax, append: nil)))
    }

    mutating func receive(_ repair: Repair, of message: Message, into effects: inout [Effect]) {
        guard let range = damaged.range(with: repair.first), range.first == repair.first,
            range.termsAreKnown || (message.from == leader && message.term == term)
        else { return }
        var infos: [EntryInfo] = []
        var index = repair.first
        for info in repair.entries where index <= range.last {
            // An entry of another term is not the damaged one; the oldest terms are committed.
            let known = range.termsAreKnown ? entries.term(at: index) : nil
            guard known == nil || known == info.term else { break }
            guard info.configuration == nil || index <= members.latestIndex else {
                return halt(.membersWereUnreadable, into: &effects)
            }
            infos.append(info)
            index = index.advanced(by: info.span)
        }
        guard !infos.isEmpty else { return }
        effects.append(.repair(first: repair.first, entries: infos))
    }

    mutating func repaired(first: LogIndex, last: LogIndex, into effects: inout [Effect]) {
        marks.insert(.repaired)
        damaged.remove(first: first, last: last)
        requestRepair(into: &effects)
    }
}
