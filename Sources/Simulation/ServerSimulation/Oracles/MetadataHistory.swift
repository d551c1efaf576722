// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Faults
internal import HostCore
internal import Records

/// The committed events, read from the servers' metadata logs and not from their control planes.
///
/// Checks that all servers commit the same ones. After a loss of servers, the others may replace events
/// that none of them had committed.
final class MetadataHistory {
    private struct Entry: Equatable {
        var key: [UInt8]
        var value: [UInt8]
    }

    /// Gets each event with the states before and after it; no event if committed ones were lost.
    var observer: (ClusterEvent?, ClusterState, ClusterState) -> Void = { _, _, _ in }

    /// The deleted topics as they last were; one comes back if its deletion is lost.
    private(set) var deletedTopics: [ClusterState.Topic] = []

    private let timeline: Timeline
    private var replay = ClusterReplay(growthMin: .max)
    /// The records, by offset.
    private var entries: [Entry] = []
    /// The offset up to which each store's log was compared.
    private var compared: [StoreID: Offset] = [:]
    /// The offsets of the events that lost servers may have had alone.
    private var endangered: Range<Int64> = 0..<0

    init(_ timeline: Timeline) { self.timeline = timeline }

    var state: ClusterState { replay.state }
    /// The offset after the last event.
    var end: Int64 { replay.next }

    /// Takes the new records of a server's log.
    func read(_ log: LogSnapshot, of process: ServerProcess) {
        let start = compared[process.identity.store] ?? .zero
        guard log.highWatermark > start, process.isAlive, !process.machine.isLost else { return }
        do throws(Fault) {
            compared[process.identity.store] = try log.forEachRecord(
                from: start, of: "the metadata log"
            ) { record throws(Fault) in
                let entry = Entry(key: record.key ?? [], value: record.value ?? [])
                try take(entry, at: record.offset.rawValue, of: process)
            }
        } catch {
            // Other servers have the events.
            guard !process.machine.isDamaged else { return }
            timeline.fail("the metadata log of \(process.name) cannot be read: \(error)")
        }
    }

    private func take(_ entry: Entry, at offset: Int64, of process: ServerProcess) throws(Fault) {
        if offset < end {
            guard entries[Int(offset)] != entry else { return }
            guard endangered.contains(offset) else {
                return timeline.fail("\(process.name) commits another event at offset \(offset)")
            }
            try rewind(to: offset)
        }
        guard offset == end else {
            return timeline.fail("\(process.name) commits offset \(offset) before \(end)")
        }
        entries.append(entry)
        let before = state
        guard let applied = try replay.apply(key: entry.key, value: entry.value, at: offset) else {
            return timeline.mark(.metadataSnapshot)
        }
        if let request = applied.request, before.outcome(of: request) != nil {
            return timeline.trace("event \(offset) repeats a request, and changes nothing")
        }
        timeline.trace("event \(offset): \(applied.event) -> \(applied.outcome)")
        deletedTopics += before.topics.filter { state.topic(id: $0.id) == nil }
        if !applied.outcome.isRefused { observer(applied.event, before, state) }
    }

    private func rewind(to offset: Int64) throws(Fault) {
        timeline.mark(.metadataLost)
        let before = state
        entries.removeLast(entries.count - Int(offset))
        (replay, endangered) = (ClusterReplay(growthMin: .max), 0..<0)
        for (offset, entry) in entries.enumerated() {
            _ = try replay.apply(key: entry.key, value: entry.value, at: Int64(offset))
        }
        deletedTopics.removeAll { state.topic(id: $0.id) != nil }
        observer(nil, before, state)
    }

    /// Allows the loss of the events that no remaining server knows to be committed.
    func noteLoss(survivors: [ServerProcess]) {
        let known = survivors.compactMap { compared[$0.identity.store]?.rawValue }.max() ?? 0
        endangered = min(known, end)..<end
    }
}
