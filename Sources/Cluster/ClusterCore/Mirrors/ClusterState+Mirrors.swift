// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Faults

// Decisions on mirrors. Each change is complete, or throws and leaves the state as it was.
extension ClusterState {
    /// The mirror with a name.
    package func mirror(_ name: String) throws(Fault) -> Mirror {
        mirrors[try index(ofMirror: name)]
    }

    private func index(ofMirror name: String) throws(Fault) -> Int {
        guard let index = mirrors.firstIndex(where: { $0.name == name }) else {
            throw Fault(
                .invalidArgument, "mirror \(TopicName.quoted(name)) does not exist",
                hint: "cordwood mirror status lists the mirrors.")
        }
        return index
    }

    mutating func decide(_ change: MirrorChange) throws(Fault) {
        switch change.action {
        case .add(let mirror, let gap): try add(mirror, producerIDGap: gap)
        case .setPaused(let name, let isPaused):
            mirrors[try index(ofMirror: name)].isPaused = isPaused
        case .remove(let name): try removeMirror(name)
        case .abandon(let name, let ids, let lastTerm):
            try abandonMirror(name, deleting: ids, lastTerm: lastTerm)
        case .create(let mirrored, let creation):
            guard case .create(_, let name, _, _) = creation,
                try !mirror(mirrored.source).isPaused,
                try mirror(mirrored.source).covers(topic: name)
            else { throw Self.changed }
            try Topic.check(mirrored.settings)
            _ = try decide(creation)
            topics[position(of: name)].mirror = MirroredTopic(
                source: mirrored.source, sourceID: mirrored.sourceID,
                settings: [TopicOverride]().merged(set: mirrored.settings))
        case .copy(let id, let settings):
            try Topic.check(settings)
            topics[try index(of: id, in: .copying)].mirror?.settings = [TopicOverride]().merged(
                set: settings)
        case .stop(let id, let stop): try add(stop, to: id)
        case .accept(let id, let time):
            let index = try index(of: id, in: .copying)
            for (number, stop) in (topics[index].mirror?.stops ?? []).enumerated()
            where stop.holds && stop.isAcceptable {
                topics[index].mirror?.stops[number].acceptTime = max(0, time)
            }
        case .recordEnds(let id, let ends): try record(ends, of: id)
        case .promote(let id, let promotion):
            let index = try index(of: id, in: .copying, partitionCount: promotion.sourceEnds.count)
            topics[index].mirror?.phase = .promoting
            topics[index].mirror?.promotion = promotion
        case .seal(let id, let floors):
            let index = try index(of: id, in: .promoting, partitionCount: floors.count)
            topics[index].mirror?.phase = .sealing
            topics[index].mirror?.floors = floors
        case .retainPositions(let id): retainPositions(in: id)
        case .releasePositions(let id): deletedCopies.removeAll { $0.id == id }
        case .finish(let id): finishPromotion(at: try index(of: id, in: .sealing))
        }
    }

    private static let changed = Fault(.invalidArgument, "the mirror has changed meanwhile")

    private func index(of id: TopicID, in phase: MirroredTopic.Phase, partitionCount: Int? = nil)
        throws(Fault) -> Int
    {
        guard let index = topics.firstIndex(where: { $0.id == id }),
            topics[index].mirror?.phase == phase,
            partitionCount ?? topics[index].partitionCount == topics[index].partitionCount
        else { throw Self.changed }
        return index
    }

    /// Throws unless a mirror can be added, or replace the patterns of the one with its name.
    package func check(adding mirror: Mirror) throws(Fault) {
        try mirror.check()
        guard !isImporting else { throw Self.importing }
        guard let known = mirrors.first(where: { $0.name == mirror.name }) else {
            guard mirrors.count >= Mirror.countMax else { return }
            throw Fault(.invalidArgument, "a cluster can have \(Mirror.countMax) mirrors")
        }
        guard known.clusterID != mirror.clusterID else { return }
        throw Fault(
            .invalidArgument,
            "mirror \(known.name) copies cluster \(TopicName.quoted(known.clusterID)), but its source "
                + "is now \(TopicName.quoted(mirror.clusterID))",
            hint: "Correct the source's bootstrap setting, or remove the mirror first.")
    }

    /// Both clusters count producer ids from 0, and a producer may come here with one of the source.
    private mutating func add(_ mirror: Mirror, producerIDGap gap: Int64) throws(Fault) {
        try check(adding: mirror)
        if let index = mirrors.firstIndex(where: { $0.name == mirror.name }) {
            (mirrors[index].topics, mirrors[index].groups) = (mirror.topics, mirror.groups)
            mirrors[index].hadStartTime = mirrors[index].omitsOldRecords
            mirrors[index].startTime = mirror.startTime
            return
        }
        let (end, isOver) = producerIDsEnd.addingReportingOverflow(max(0, gap))
        guard !isOver else { throw Fault(.internalError, "producer ids are exhausted") }
        (producerIDsEnd, producerIDsStart) = (end, end)
        mirrors.insert(mirror, at: mirrors.partitionPoint { $0.name < mirror.name })
    }

    /// Throws unless a mirror exists, and all its topics are promoted.
    package func check(removing name: String) throws(Fault) {
        _ = try mirror(name)
        if let topic = topics.first(where: { $0.mirror?.source == name && $0.isMirror }) {
            throw Fault(
                .invalidArgument, "topic \(topic.name) of mirror \(name) is not promoted",
                hint: "Promote the topics, or delete them with --delete-topics.")
        }
    }

    private mutating func removeMirror(_ name: String) throws(Fault) {
        try check(removing: name)
        mirrors.removeAll { $0.name == name }
        for index in topics.indices where topics[index].mirror?.source == name {
            topics[index].mirror = nil
        }
    }

    /// The topics that are deleted if a mirror is abandoned; throws during a promotion.
    package func topics(abandoning name: String) throws(Fault) -> [Topic] {
        _ = try mirror(name)
        let copied = topics.filter { $0.mirror?.source == name && $0.isMirror }
        guard let topic = copied.first(where: { $0.mirror?.phase != .copying }) else {
            return copied
        }
        throw Fault(
            .invalidArgument,
            "topic \(topic.name) of mirror \(name) is being promoted; nothing was deleted",
            hint: "Repeat the command when cordwood mirror status shows the topic as promoted.")
    }

    /// Like ``topics(abandoning:)``, but throws unless the deletion of each topic was permitted.
    package func topics(abandoning name: String, permitted ids: [TopicID]) throws(Fault) -> [Topic]
    {
        let (copied, permitted) = (try topics(abandoning: name), Set(ids))
        guard let topic = copied.first(where: { !permitted.contains($0.id) }) else { return copied }
        throw Fault(
            .invalidArgument,
            "mirror \(name) has created topic \(topic.name) meanwhile; nothing was deleted",
            hint: "Repeat the command.")
    }

    /// A topic that was promoted since the request stays, even though the event names it.
    private mutating func abandonMirror(_ name: String, deleting ids: [TopicID], lastTerm: UInt64)
        throws(Fault)
    {
        var state = self
        for topic in try topics(abandoning: name, permitted: ids) {
            if featureLevel >= Self.epochLevel {
                _ = try state.decide(TopicChange.delete(id: topic.id, lastTerm: lastTerm))
            } else {
                // A standalone server keeps the terms of deleted topics in a file.
                try state.deleteTopic(topic.id)
            }
        }
        try state.removeMirror(name)
        self = state
    }

    private mutating func add(_ stop: MirrorStop, to id: TopicID) throws(Fault) {
        let index = try index(of: id, in: .copying)
        // Taking the value avoids a copy of all stops for each of a topic's partitions.
        guard stop.partition ?? 0 < topics[index].partitionCount,
            var mirrored = topics[index].mirror.take()
        else { throw Self.changed }
        defer { topics[index].mirror = mirrored }
        if let partition = stop.partition {
            guard mirrored.stop(of: Int(partition))?.kind != .diverged else { return }
            mirrored.stops.removeAll { $0.partition == partition }
            mirrored.stops.insert(
                stop, at: mirrored.stops.partitionPoint { $0.partition ?? 0 < partition })
        } else {
            mirrored.stops = [stop]
        }
    }

    private mutating func record(_ ends: [MirroredTopic.SourceEnd], of id: TopicID) throws(Fault) {
        let index = try index(of: id, in: .copying)
        let count = topics[index].partitionCount
        guard let mirrored = topics[index].mirror, ends.allSatisfy({ $0.partition < count }) else {
            throw Self.changed
        }
        var known = (0..<count).map(mirrored.knownEnd)
        for end in ends { known[Int(end.partition)] = max(known[Int(end.partition)], end.offset) }
        topics[index].mirror?.knownEnds = known
    }

    private mutating func finishPromotion(at index: Int) {
        guard var mirrored = topics[index].mirror else { return }
        let room = Topic.overridesMax - topics[index].overrides.count
        topics[index].overrides = Array(mirrored.settings.prefix(room)).merged(
            set: topics[index].overrides)
        (mirrored.phase, mirrored.settings, mirrored.stops, mirrored.floors) = (
            .promoted, [], [], []
        )
        mirrored.knownEnds = []
        topics[index].mirror = mirrored
    }

    var mirrorsFlaw: String? {
        guard mirrors.map(\.name).isAscending, (0...producerIDsEnd).contains(producerIDsStart)
        else {
            return "mirrors are sorted by name, and have left out reserved producer ids"
        }
        for topic in topics {
            guard let mirrored = topic.mirror else { continue }
            guard mirrors.contains(where: { $0.name == mirrored.source }),
                mirrored.phase != .sealing || mirrored.floors.count == topic.partitionCount,
                mirrored.phase != .promoting
                    || mirrored.promotion?.sourceEnds.count == topic.partitionCount
            else { return "\(topic.name) has a mirror, which promotes all of its partitions" }
        }
        return nil
    }
}
