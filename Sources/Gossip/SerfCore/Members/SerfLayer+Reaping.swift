// SPDX-License-Identifier: Apache-2.0

internal import SerfWire
internal import SwimCore

/// Removal of expired members, and retries of failed ones.
extension SerfLayer {
    /// Runs the tasks that are due.
    mutating func tick() {
        if let due = nextReap, due <= now {
            nextReap = now + settings.reapInterval
            reap()
            askLeavers()
        }
        if let due = nextReconnect, due <= now {
            nextReconnect = now + settings.reconnectInterval
            reconnect()
        }
        if let due = nextClaim, due <= now { claimName() }
        endDueQueries()
    }

    /// When ``tick()`` is due next.
    var nextDeadline: Moment? {
        let upkeep = Moment.earliest(of: nextReap, nextReconnect, nextClaim)
        return .earliest(of: upkeep, asked.lazy.map(\.deadline).min(), nil)
    }

    private mutating func reap() {
        intents.drop(before: now + (.zero - settings.intentTimeout))
        var gone: [String] = []
        for record in members.records {
            let age = now.duration(since: record.member.since)
            switch record.member.status {
            case .failed where age > settings.reconnectTimeout: gone.append(record.member.name)
            case .left where age > settings.tombstoneTimeout && record.member.name != name:
                gone.append(record.member.name)
            case .alive, .leaving, .failed, .left: break
            }
        }
        for name in gone { forget(name) }
    }

    /// Sends leave intents to members that count as leaving but stay, so that they refute.
    ///
    /// Otherwise a false intent that missed only the member concerned would stand forever:
    /// push/pull spreads its time to all members, so none gossips the intent again. (Serf 0.9 and
    /// 0.10 have this flaw.)
    private mutating func askLeavers() {
        let timeout = settings.broadcastTimeout * 2 + settings.leaveDelay
        for record in members.records
        where record.member.status == .leaving && record.member.name != name
            && now.duration(since: record.member.since) > timeout
        {
            let intent = LeaveIntent(
                time: record.member.statusTime, node: record.member.name,
                prune: record.isToBePruned)
            errands.append(
                .send(SerfMessage.leave(intent).encoded(), to: record.member.endpoint))
        }
    }

    /// Retries one failed member, with a probability that grows with the share of failed members:
    /// the more members failed, the likelier a network fault.
    private mutating func reconnect() {
        let failed = members.names(of: .failed)
        guard !failed.isEmpty else { return }
        let gone = failed.count + members.count(of: .left)
        let alive = max(1, members.count - gone)
        let draw = Double.random(in: 0..<1, using: &random)
        guard draw < Double(failed.count) / Double(alive) else { return }
        guard let name = failed.randomElement(using: &random), let record = members[name] else {
            return
        }
        observe(.reconnecting(node: name))
        errands.append(.exchange(with: record.member.endpoint))
    }
}

extension Moment {
    /// Returns the earliest of the moments; `nil` if all are `nil`.
    static func earliest(of first: Moment?, _ second: Moment?, _ third: Moment?) -> Moment? {
        var earliest = first
        if let second { earliest = min(earliest ?? second, second) }
        if let third { earliest = min(earliest ?? third, third) }
        return earliest
    }
}
