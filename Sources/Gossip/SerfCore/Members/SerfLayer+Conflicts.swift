// SPDX-License-Identifier: Apache-2.0

internal import SerfWire
internal import SwimCore

/// Name conflicts: if two nodes have the same name, the node that most members know keeps it.
extension SerfLayer {
    mutating func conflicted(known: SwimNode, other: Alive, at now: Moment) {
        self.now = max(self.now, now)
        if known.name == name, isLater(known.meta, than: other.meta) {
            // Members accept this run once they suspect the earlier one.
            nextClaim = nextClaim ?? self.now + settings.swim.probeInterval / 2
            return
        }
        observe(
            .nameConflict(node: known.name, known: known.endpoint, other: other.endpoint))
        // Only the two nodes that share a name resolve the conflict.
        guard known.name == name, settings.resolvesConflicts, phase == .running else { return }
        let isAsking = asked.contains { query in
            if case .conflict = query.purpose { true } else { false }
        }
        guard !isAsking else { return }
        let question = QueryRequest(
            name: InternalQuery.conflict.rawValue, payload: Array(name.utf8))
        do {
            try ask(question, for: .conflict)
        } catch {
            // Too many queries are open. The next gossip reports the conflict again.
            observe(.queryDropped(name: question.name))
        }
    }

    func isSuccessor(_ other: Alive, of known: SwimNode) -> Bool {
        isLater(other.meta, than: known.meta)
    }

    private func isLater(_ meta: [UInt8], than earlier: [UInt8]) -> Bool {
        settings.successionTags?.areLater(Self.tags(of: meta), than: Self.tags(of: earlier))
            ?? false
    }

    /// Announces this node to a random member, whose answer shows whether it must be repeated.
    mutating func claimName() {
        nextClaim = nil
        let others = members.names(of: .alive).filter { $0 != name }
        guard phase == .running, let other = others.randomElement(using: &random),
            let record = members[other]
        else { return }
        errands.append(.exchange(with: record.member.endpoint))
    }

    /// Returns this node's record of a name; `nil` for its own name, which others decide on.
    func conflictAnswer(to payload: [UInt8]) -> [UInt8]? {
        let asked = String(decoding: payload, as: UTF8.self)
        guard asked != name else { return nil }
        let member = members[asked].map { record in
            ConflictMember(
                name: record.member.name, endpoint: record.member.endpoint,
                tags: record.member.tags, status: record.member.status.rawValue,
                versions: record.member.versions)
        }
        return SerfMessage.conflict(member).encoded()
    }

    /// Counts the members' answers.
    ///
    /// Without a majority for this node, the node stops.
    mutating func resolveConflict(_ result: QueryResult) {
        let agreeing = result.responses.count { isAboutUs($0.payload) }
        let answers = result.responses.count
        observe(.conflictResolved(agreeing: agreeing, answers: answers))
        // A leaving node gives up its name anyway.
        guard agreeing < answers / 2 + 1, phase == .running else { return }
        stopReason = .nameConflict(agreeing: agreeing, answers: answers)
    }

    private func isAboutUs(_ payload: [UInt8]) -> Bool {
        do {
            guard case .conflict(let member?) = try SerfMessage.decode(payload) else {
                return false
            }
            return member.endpoint == endpoint
        } catch {
            // An unreadable answer does not count for this node.
            return false
        }
    }
}
