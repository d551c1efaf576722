// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Coordinators
internal import Faults
internal import GroupCore
internal import HostCore
public import Meters
internal import Records
internal import Replication
internal import Synchronization
internal import Traces
internal import TransactionCore

// The metrics that are looked up when Prometheus asks.
extension Broker {
    /// The most replicas that have series of their own.
    private static let detailedReplicasMax = 10_000

    /// Adds the state of the server's partitions, groups, transactions and disk to a page of metrics.
    public func add(to page: inout MetricPage) async {
        meters.registry.add(to: &page)
        addPartitions(to: &page)
        let hang = hangState.value.hang
        for cause in Hang.Cause.allCases {
            page.add(.hung, hang?.cause == cause ? 1 : 0, [cause.rawValue])
        }
        page.add(.diskSlow, reporter.slowSyncTime.withLock { $0 } == nil ? 0 : 1)
        // The other metrics may need the thread that hangs.
        guard hang == nil else { return }
        await addReplicas(to: &page)
        mirrors?.add(to: &page)
        limits.add(to: &page)
        await addTransactions(to: &page)
        await addDisk(to: &page)
        let spans = requests.traces.counts
        page.add(.exportedSpans, Double(spans.exported))
        page.add(.droppedSpans, Double(spans.overflowed), ["queue"])
        page.add(.droppedSpans, Double(spans.refused), ["collector"])
        for (language, count) in clients.connectionCounts {
            page.add(.connections, Double(count), [language])
        }
        // Share groups first, since the other groups alone can reach the limit of series.
        await addShareGroups(to: &page)
        await addGroups(to: &page)
    }

    private func addPartitions(to page: inout MetricPage) {
        var counts = (queued: 0, damaged: 0, failed: 0, leaderless: 0)
        let entries = catalog.all
        page.summarize(
            entries.map { ($0.topic.name, $0.memory.replicaCount) },
            replicasMax: Self.detailedReplicasMax)
        for entry in entries {
            let traffic = Self.traffic(of: entry)
            let topic = [entry.topic.name]
            page.add(.recordsAppended, Double(traffic.recordsIn), topic)
            page.add(.bytesAppended, Double(traffic.bytesIn), topic)
            page.add(.recordsRead, Double(traffic.recordsOut), topic)
            page.add(.bytesRead, Double(traffic.bytesOut), topic)
            for partition in entry.partitions {
                if !hasLeader(partition, of: entry.topic) { counts.leaderless += 1 }
                guard partition.isHere else { continue }
                counts.queued += partition.queuedBytes
                let labels = topic + ["\(partition.number)"]
                let glance = partition.glance
                page.add(.partitionLeader, glance.isLeading ? 1 : 0, labels)
                if glance.isDamaged { counts.damaged += 1 }
                if glance.state == .failed { counts.failed += 1 }
                guard let snapshot = glance.snapshot else { continue }
                page.add(.logStartOffset, Double(snapshot.logStartOffset.rawValue), labels)
                page.add(.highWatermark, Double(snapshot.highWatermark.rawValue), labels)
                page.add(.partitionSize, Double(snapshot.size), labels)
                page.add(.segments, Double(snapshot.segmentCount), labels)
                let unstable = snapshot.highWatermark.distance(from: snapshot.lastStableOffset)
                if unstable > 0, glance.isLeading {
                    page.add(.unstableRecords, Double(unstable), labels)
                }
            }
        }
        page.add(.queuedBytes, Double(counts.queued))
        page.add(.damagedPartitions, Double(counts.damaged))
        page.add(.failedPartitions, Double(counts.failed))
        page.add(.leaderlessPartitions, Double(counts.leaderless))
    }

    private func hasLeader(_ partition: Partition, of topic: ClusterState.Topic) -> Bool {
        partition.isLeading
            || leadership(of: topic.id, partition: partition.number)?.leader != nil
    }

    private func addReplicas(to page: inout MetricPage) async {
        let servers = servers
        let faults = reporter.linkFaults
        let cutLinks = reporter.cutLinks(given: faults)
        let connected = servers.isEmpty ? 1 : servers.count(where: \.isReachable)
        page.add(.servers, Double(connected), ["connected"])
        page.add(.servers, Double(max(0, servers.count - connected)), ["down"])
        for server in servers where server.number != serverNumber {
            let peer = ["\(server.number)"]
            page.add(.linkCut, cutLinks.contains(server.number) ? 1 : 0, peer)
            page.add(.linkLosesPackets, faults.lossy.contains(server.number) ? 1 : 0, peer)
        }
        let clockError = replicas.disk.clock.time.verdict.error ?? 0
        page.add(.clockError, Double(clockError) / 1000)
        let response: HostResponse
        do throws(Fault) {
            response = try await replicas.request(.listLeaderships)
        } catch {
            // The server is stopping.
            return
        }
        if let report = reporter.bucketReport(of: response) { add(report, to: &page) }
        for facts in response.cleaningStatuses {
            guard let topic = catalog[facts.group.topic]?.topic else { continue }
            let labels = [topic.name, "\(facts.group.partition)"]
            page.add(.dirtyBytes, Double(facts.dirtySize), labels)
            page.add(.horizonAge, Double(facts.horizonWait) / 1000, labels)
        }
        var lacking = 0
        for leadership in response.leaderships {
            guard let entry = catalog[leadership.topic],
                entry.topic.placements.indices.contains(Int(leadership.partition))
            else { continue }
            let wanted = entry.topic.placements[Int(leadership.partition)].wanted.servers.count
            let inSync = leadership.followers.count(where: \.isInSync)
            if inSync + 1 < wanted { lacking += 1 }
            for follower in leadership.followers {
                page.add(
                    .replicaLag, Double(follower.missingCount),
                    [entry.topic.name, "\(leadership.partition)", "\(follower.server)"])
            }
        }
        page.add(.underReplicatedPartitions, Double(lacking))
    }

    private func add(_ report: BucketReport, to page: inout MetricPage) {
        let state = view.read { $0.state.remote }
        let count =
            report.failures.count + max(report.lostObjects.count, state.losses.count)
            + (state.isDisputed ? 1 : 0)
        page.add(.remoteProblems, Double(count))
        guard let remote = replicas.disk.remote else { return }
        let window = state.completePoint?.lossWindow(at: wallTime) ?? report.uptime
        page.add(.remoteLossWindow, Double(window) / 1000)
        page.add(.remotePointInterval, Double(report.pointInterval) / 1000)
        page.add(.remoteBacklog, Double(report.backlog))
        let stats = remote.access.stats()
        page.add(.remoteRequests, Double(stats.puts), ["put"])
        page.add(.remoteRequests, Double(stats.gets), ["get"])
        page.add(.remoteRequests, Double(stats.deletes), ["delete"])
        page.add(.remoteRequests, Double(stats.lists), ["list"])
        page.add(.remoteFailedAttempts, Double(stats.failedAttempts))
        page.add(.remoteBytes, Double(stats.bytesSent), ["sent"])
        page.add(.remoteBytes, Double(stats.bytesReceived), ["received"])
    }

    private func addGroups(to page: inout MetricPage) async {
        var (lags, droppedCount) = ([GroupLagStats](), 0)
        // Keyed by bytes, because `String` equality would merge two spellings of a group's id.
        var totals: [[UInt8]: (records: Int64, milliseconds: Int64)] = [:]
        await groups.walkLags(at: serverNumber) { lag in
            let key = Array(lag.group.utf8)
            let total = totals[key] ?? (0, 0)
            totals[key] = (
                total.records + lag.lagRecords, max(total.milliseconds, lag.lagMilliseconds)
            )
            if lags.count < Self.groupLagsMax { lags.append(lag) } else { droppedCount += 1 }
            return true
        }
        page.allow(moreSeries: 2 * totals.count)
        for (key, total) in totals.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            let group = [String(decoding: key, as: UTF8.self)]
            page.add(.groupTotalLagRecords, Double(total.records), group)
            page.add(.groupMaxLagSeconds, Double(total.milliseconds) / 1000, group)
        }
        page.add(.droppedSeries, Double(2 * droppedCount))
        for lag in lags {
            let labels = [lag.group, lag.topic, "\(lag.partition)"]
            page.add(.groupLagRecords, Double(lag.lagRecords), labels)
            page.add(.groupLagSeconds, Double(lag.lagMilliseconds) / 1000, labels)
        }
        let commitTimes = await groups.lastCommitTimes()
        do throws(Fault) {
            let listed = try await groups.listGroups()
            // Alerts need these series to tell an abandoned group, so the page's limit spares them.
            for group in listed {
                let time = group.memberCount == 0 ? commitTimes[Array(group.id.utf8)] : nil
                page.allow(moreSeries: time == nil ? 1 : 2)
                page.add(.groupMembers, Double(group.memberCount), [group.id])
                if let time { page.add(.groupLastCommit, Double(time.rawValue) / 1000, [group.id]) }
            }
            for group in listed {
                let isSettled = group.memberCount == 0 || group.state == GroupState.stable.rawValue
                page.add(.groupRebalancing, isSettled ? 0 : 1, [group.id, group.type])
            }
        } catch {
            // The coordinator is overloaded or stopping; the next scrape has the groups again.
        }
    }

    private func addShareGroups(to page: inout MetricPage) async {
        for (group, states) in await groups.shareStates() {
            func sum(_ count: (ShareState) -> some BinaryInteger) -> Double {
                states.reduce(0) { $0 + Double(count($1)) }
            }
            page.add(.shareInFlight, sum(\.inFlightCount), [group])
            page.add(.shareFailedRecords, sum(\.counts.rejected), [group, "rejected"])
            page.add(.shareFailedRecords, sum(\.counts.exhausted), [group, "exhausted"])
            page.add(.shareDeadLetters, sum(\.counts.deadLetters), [group])
            page.add(.sharePendingDeadLetters, sum(\.archivingCount), [group])
        }
    }

    private func addTransactions(to page: inout MetricPage) async {
        let stats = await transactions.local.stats()
        page.add(.transactions, Double(stats.commitCount), ["commit", "producer"])
        for cause in TransactionObservation.Decider.allCases {
            page.add(
                .transactions, Double(stats.abortCounts[cause] ?? 0), ["abort", cause.rawValue])
        }
        page.add(.orphanedTransactions, Double(stats.orphanCount))
        page.add(.transactionalIDs, Double(stats.idCount))
        page.add(.openTransactions, Double(stats.openCount))
        let now = replicas.disk.clock.now
        let age = now.rawValue - (stats.oldestStart ?? now).rawValue
        page.add(.oldestTransactionAge, Double(max(0, age)) / 1000)
    }

    private func addDisk(to page: inout MetricPage) async {
        let state: Double =
            switch diskState {
            case .ok: 0
            case .low: 1
            case .critical: 2
            }
        page.add(.diskState, state)
        let wal = replicas.disk.walStats
        page.add(.syncedBytes, Double(wal.recordedBytes), ["wal"])
        page.add(.syncedBytes, Double(wal.directBytes), ["segment"])
        page.add(.walSize, Double(wal.fileBytes))
        page.add(.walUnflushed, Double(wal.usedBytes))
        page.add(.walAge, Double(wal.oldestMilliseconds) / 1000)
        page.add(.walParked, Double(wal.parkedCount))
        do throws(Fault) {
            let space = try await space()
            page.add(.diskFree, Double(space.free))
            page.add(.diskSize, Double(space.total))
        } catch {
            // The disk guardian reports a disk that cannot be measured.
        }
    }
}
