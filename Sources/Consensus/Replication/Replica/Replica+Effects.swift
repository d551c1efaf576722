// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import RaftCore
internal import Records

// Performing the core's effects.
extension Replica {
    /// Passes an input to the core and performs the resulting effects.
    func step(
        _ input: Input, carrying message: PeerMessage? = nil,
        into outputs: inout [ReplicaOutput]
    ) {
        decide(input, carrying: message, into: &outputs)
        performFollowUps(into: &outputs)
    }

    private func performFollowUps(into outputs: inout [ReplicaOutput]) {
        while !followUps.isEmpty { decide(followUps.removeFirst(), carrying: nil, into: &outputs) }
    }

    private func decide(
        _ input: Input, carrying message: PeerMessage?, into outputs: inout [ReplicaOutput]
    ) {
        if case .storageFailed = input { failureIsTold = true }
        performEffects(carrying: message, into: &outputs) { $0.receive(input, into: &$1) }
    }

    /// Sends the entries that the core has deferred.
    func sendDeferredEntries(into outputs: inout [ReplicaOutput]) {
        performEffects(carrying: nil, into: &outputs) { $0.sendDeferredEntries(into: &$1) }
    }

    /// Performs the effects of a call of the core.
    private func performEffects(
        carrying message: PeerMessage?, into outputs: inout [ReplicaOutput],
        of call: (inout Raft, inout [Effect]) -> Void
    ) {
        var effects: [Effect] = []
        swap(&effects, &self.effects)
        inputCount &+= 1
        call(&raft, &effects)
        for effect in effects { perform(effect, carrying: message, into: &outputs) }
        if !effects.isEmpty { effects.removeAll(keepingCapacity: true) }
        swap(&effects, &self.effects)
    }

    private func perform(
        _ effect: Effect, carrying message: PeerMessage?, into outputs: inout [ReplicaOutput]
    ) {
        switch effect {
        case .saveHardState(let state, let version):
            outputs.append(.saveHardState(state, version: version))
        case .append(let request): append(request, carrying: message, into: &outputs)
        case .send(let message): send(message, into: &outputs)
        case .sendStored(let request): outputs.append(.read(request, log.entryReader()))
        case .commit(let index):
            let start = log.localStart
            log.commit(upTo: min(index, log.lastIndex))
            outputs.append(.event(.committed(index)))
            // Files are removed once a checkpoint has the new start.
            if log.localStart > start { outputs.append(.wrote) }
            // Retention may have waited for this commit to remove a segment.
            if let moved = moveCacheStart() { followUps.append(moved) }
        case .roleChanged(let report):
            if report.role == .leader {
                log.beginTerm(report.term)
            } else {
                cache.removeAll()
                wantedStart = .zero
            }
            outputs.append(.event(.roleChanged(report)))
        case .membersChanged(let members): outputs.append(.event(.membersChanged(members)))
        case .readReady(let read, let index): outputs.append(.event(.readReady(read, index)))
        case .readFailed(let read): outputs.append(.event(.readFailed(read)))
        case .changeEnded(let refusal): outputs.append(.event(.changeEnded(refusal)))
        case .transferEnded: outputs.append(.event(.transferEnded))
        case .installSnapshot(let snapshot, _):
            install(snapshot, at: message?.offset ?? .zero, message?.states ?? [], into: &outputs)
        case .repair(let first, let infos):
            repair(first, infos, carrying: message, into: &outputs)
        case .observed(let observation):
            outputs.append(.event(.observed(observation)))
            if case .halted(let reason) = observation { stop(after: reason, into: &outputs) }
        }
    }

    // MARK: The log

    private func append(
        _ request: AppendRequest, carrying message: PeerMessage?,
        into outputs: inout [ReplicaOutput]
    ) {
        do throws(LogError) {
            if request.truncates {
                try requireReplaceable(after: request.first.previous)
                cache.truncate(from: request.first)
                try log.truncate(after: request.first.previous)
            }
            // Syncs that begin from here on belong to this append's epoch.
            epoch = request.epoch
            var entries = self.entries(of: request, carrying: message)
            if let first = entries.first, first.baseOffset != log.nextOffset {
                throw noteConflict(
                    "continues at offset \(log.nextOffset), but the leader's log at "
                        + "\(first.baseOffset): the logs have diverged", into: &outputs)
            }
            guard try mayTake(entries) else {
                // The leader sends them again.
                return followUps.insert(.entriesRefused(last: log.lastIndex), at: 0)
            }
            let (end, count) = (log.nextOffset, countBeforeArchiveEnds(in: entries))
            entries.removeLast(entries.count - count)
            try log.append(replicated: entries[...], now: now)
            if count < request.entries.count {
                followUps.insert(.entriesRefused(last: log.lastIndex), at: 0)
            }
            if log.nextOffset > end { noteCopiedRecords(into: &outputs) }
            if request.skippedOfMessage == nil {
                for (number, entry) in entries.enumerated() {
                    cache.add(entry, at: request.first.advanced(by: number))
                }
            }
            outputs.append(.wrote)
            if isRelaxed {
                followUps.append(.entriesStored(through: log.lastIndex, epoch: epoch))
            }
        } catch {
            if case .diskFull = error {
                epoch = request.epoch
                outputs.append(.event(.diskFull(error)))
                followUps.insert(.entriesRefused(last: log.lastIndex), at: 0)
            } else {
                fail(error, into: &outputs)
                followUps.insert(.storageFailed, at: 0)
            }
        }
    }

    /// Throws if a leader replaces entries that were shown: the lost ones have named the other members.
    private func requireReplaceable(after index: LogIndex) throws(LogError) {
        guard showsAll, index < log.commitIndex else { return }
        throw .failed(FileError(.read, log.directory, code: 0, reason: .inputOutput))
    }

    /// Returns the content of the entries to write.
    private func entries(
        of request: AppendRequest, carrying message: PeerMessage?
    ) -> [LogEntry] {
        if let skipped = request.skippedOfMessage {
            guard let message else { preconditionFailure("entries of a message that is not here") }
            var entries = Array(message.entries[skipped..<(skipped + request.entries.count)])
            // Only this log knows the offset at which it ends inside of a skip.
            if let span = request.entries.first?.span,
                let rest = entries[0].suffix(span, from: log.nextOffset)
            {
                entries[0] = rest
            }
            return entries
        }
        return request.entries.map { info in
            switch info.kind {
            case .configuration(let configuration):
                LogEntry(
                    .configuration, term: info.term, baseOffset: log.nextOffset,
                    payload: configuration.encoded)
            case .noOp: LogEntry(.noOp, term: info.term, baseOffset: log.nextOffset)
            case .data: preconditionFailure("the core makes no data")
            }
        }
    }

    private func install(
        _ snapshot: Snapshot, at offset: Offset, _ states: [[UInt8]],
        into outputs: inout [ReplicaOutput]
    ) {
        do throws(LogError) {
            unfinished = nil
            cache.removeAll()
            try requireReplaceable(after: snapshot.lastIndex)
            guard offset >= log.highWatermark else {
                throw noteConflict(
                    "has committed up to offset \(log.highWatermark), but the leader's log "
                        + "starts at \(offset): the logs have diverged", into: &outputs)
            }
            try log.reset(
                after: snapshot.lastIndex, term: snapshot.lastTerm, offset: offset,
                configuration: snapshot.configuration.encoded, states: states, now: now)
            purgeGuard = PurgeGuard(hasRecords: false)
            followUps.append(.snapshotInstalled(snapshot))
        } catch {
            if case .diskFull = error {
                // The core takes no other entries until the snapshot is installed.
                unfinished = (snapshot, offset, states)
                outputs.append(.event(.diskFull(error)))
            } else {
                fail(error, into: &outputs)
                followUps.insert(.storageFailed, at: 0)
            }
        }
    }

    /// Retries a snapshot installation that failed because the disk was full.
    func installAgain(into outputs: inout [ReplicaOutput]) {
        guard let (snapshot, offset, states) = unfinished else { return }
        install(snapshot, at: offset, states, into: &outputs)
        performFollowUps(into: &outputs)
    }

    /// Overwrites damaged entries with a peer's copies.
    private func repair(
        _ first: LogIndex, _ infos: [EntryInfo], carrying message: PeerMessage?,
        into outputs: inout [ReplicaOutput]
    ) {
        guard let message else { preconditionFailure("a repair without its entries") }
        // A former member may still have values whose tombstones are purged.
        guard
            log.settings.compaction == nil || raft.role == .leader
                || message.message.from == raft.leader
        else { return }
        var last = first.previous
        do throws(LogError) {
            for entry in message.entries.prefix(infos.count) {
                guard !log.isCleanedDifferently(entry, at: last.next) else {
                    outputs.append(.event(.unrepairable(last.next)))
                    break
                }
                try log.rewrite(entry, at: last.next)
                last = last.next
            }
        } catch {
            // The core requests the missing entries again.
            switch error {
            case .diskFull: outputs.append(.event(.diskFull(error)))
            case .unusable: outputs.append(.event(.unrepairable(last.next)))
            case .readOnly: break
            default:
                fail(error, into: &outputs)
                followUps.insert(.storageFailed, at: 0)
            }
        }
        guard last >= first else { return }
        followUps.append(.repaired(first: first, last: last))
        outputs.append(.event(.repaired))
        // The last rewrite is followed by a checkpoint.
        outputs.append(.wrote)
    }

    // MARK: Sending

    /// Adds the content of the entries and sends the message.
    private func send(_ message: Message, into outputs: inout [ReplicaOutput]) {
        var peer = PeerMessage(group: group, message: message)
        switch message.body {
        case .append(let append) where !append.entries.isEmpty:
            let first = append.previousIndex.next
            guard let entries = content(of: append.entries, from: first, for: message.to, &outputs)
            else { return }
            peer.entries = entries
        case .snapshot(let snapshot):
            // The offset belongs to the log's first entry. Drop the message if retention has moved
            // the log's start and the core has not processed that yet.
            guard log.firstIndex.previous == snapshot.lastIndex else { return }
            (peer.offset, peer.states) = (log.startOffset, log.snapshotStates)
        default: break
        }
        if completeTerms(of: &peer.message, into: &outputs) { outputs.append(.send(peer)) }
    }

    /// Adds a term that is too old for the core to know; returns whether the message is complete.
    private func completeTerms(of message: inout Message, into outputs: inout [ReplicaOutput])
        -> Bool
    {
        func term(at index: LogIndex) -> Term? {
            // The check of the segment finds out why.
            if let term = try? log.entryReader().term(at: index) { return term }
            outputs.append(.event(.unreadable(index)))
            return nil
        }
        switch message.body {
        case .append(var append) where append.previousTerm == .zero && append.previousIndex > .zero:
            guard let term = term(at: append.previousIndex) else { return false }
            append.previousTerm = term
            message.body = .append(append)
        case .snapshot(var snapshot) where snapshot.lastTerm == .zero:
            guard let term = term(at: snapshot.lastIndex) else { return false }
            snapshot.lastTerm = term
            message.body = .snapshot(snapshot)
        default: break
        }
        return true
    }

    /// Returns the content of entries; `nil` if it cannot be read now, which drops the message.
    private func content(
        of infos: [EntryInfo], from first: LogIndex, for follower: ReplicaID,
        _ outputs: inout [ReplicaOutput]
    ) -> [LogEntry]? {
        if let cached = cache.entries(from: first, count: infos.count) {
            // Only a mirror appends entries that compaction has thinned.
            if log.mirrorMark != nil { announceHorizon(for: cached, to: follower, into: &outputs) }
            return cached
        }
        // The core sends the entries again after a heartbeat. A follower without which nothing can be
        // committed must not wait for that.
        guard !crowded.contains(follower.node) || raft.isNeeded(follower) else { return nil }
        // The check of the segment finds out why.
        let read =
            (try? log.entryReader().read(
                from: first, through: first.advanced(by: infos.count - 1), bytesMax: .max)) ?? []
        announceHorizon(for: read, to: follower, into: &outputs)
        guard read.count < infos.count else { return read }
        noteUnreadable(first.advanced(by: read.count), into: &outputs)
        return nil
    }

    private func noteUnreadable(_ index: LogIndex, into outputs: inout [ReplicaOutput]) {
        guard index >= log.firstIndex, index <= log.lastIndex else { return }
        outputs.append(.event(.unreadable(index)))
    }

    /// Sends the entries that a ``ReplicaOutput/read(_:_:)`` has requested.
    func finish(
        _ request: StoredRequest, with entries: [LogEntry], into outputs: inout [ReplicaOutput]
    ) {
        if entries.isEmpty { noteUnreadable(request.first, into: &outputs) }
        var infos: [EntryInfo] = []
        for entry in entries {
            do throws(PeerMessageError) {
                infos.append(try entry.info())
            } catch {
                // Configurations are validated before they are written to the log.
                break
            }
        }
        let body: Message.Body
        if let envelope = request.append {
            body = .append(
                Append(
                    previousIndex: request.first.previous, previousTerm: envelope.previousTerm,
                    entries: infos, commit: envelope.commit))
        } else {
            body = .repair(Repair(first: request.first, entries: infos))
        }
        if !infos.isEmpty, raft.term == request.term {
            var message = PeerMessage(
                group: group,
                message: Message(from: id, to: request.to, term: request.term, body: body),
                entries: Array(entries.prefix(infos.count)))
            message.isCopy = request.isCopy
            announceHorizon(for: message.entries, to: request.to, into: &outputs)
            if completeTerms(of: &message.message, into: &outputs) {
                outputs.append(.send(message))
            } else {
                infos = []
            }
        }
        guard request.append != nil else { return }
        step(
            .storedSent(
                to: request.to, first: request.first,
                last: LogIndex(request.first.rawValue + UInt64(infos.span) - 1),
                term: request.term), into: &outputs)
    }
}
