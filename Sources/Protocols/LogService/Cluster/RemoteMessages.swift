// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import LogAPI
internal import Records
internal import SwiftProtobuf

extension Cordwood_V1_RestorePoint {
    init(_ point: RemoteState.Point, at now: Int64) {
        self.init()
        number = point.name.number
        timeMs = point.time
        oldestTimeMs = point.oldestTime
        ageMs = point.age(at: now)
        lossWindowMs = point.lossWindow(at: now)
    }
}

extension Cordwood_V1_RemoteStatus {
    /// The state of object storage; `nil` without a bucket.
    init?(_ survey: ClusterSurvey, at broker: Broker) {
        self.init()
        let state = survey.cluster.remote
        servers = survey.answers.sorted { $0.key < $1.key }.compactMap { server, answer in
            answer.report.bucket.map { report in
                .with {
                    $0.server = Int32(clamping: server)
                    $0.backlogBytes = report.backlog
                    $0.failures = report.failures
                }
            }
        }
        guard state.token != nil || !servers.isEmpty else { return nil }
        cluster = broker.bucketFolder
        if let point = state.points.last { newestPoint = .init(point, at: broker.wallTime) }
        pointCount = Int32(clamping: state.points.count)
        disputed = state.isDisputed
        ownsAncestors = state.ownsAncestors
        ancestors = state.ancestors.map(\.text)
        takenBy = state.ownership.takenBy?.text ?? ""
        heldPoints = state.isHolding ? state.ownership.holdEnd - state.lastNumber : 0
        released = state.ownership.releases.map(\.cluster.text)
        topicsNotUploaded = broker.topicsNotUploaded
        guard let restoration = state.restoration else { return }
        restore.cluster = restoration.source.text
        restore.point = restoration.point.number
        restore.builtPartitions = Int32(clamping: restoration.builtCount)
        restore.partitions = Int32(clamping: restoration.seeds.count)
        restore.obstacle = restoration.obstacle ?? ""
    }
}

extension Cordwood_V1_StoredCluster {
    init(_ listing: RestorePointListing, at broker: Broker) {
        self.init()
        cluster = listing.cluster.text
        current = listing.isOwn
        name = listing.name ?? ""
        claimedBy = listing.claimant?.text ?? ""
        pointCount = Int32(clamping: listing.count)
        points = listing.points.map { .init($0, at: broker.wallTime) }
        heirs = listing.heirs.map(\.text)
    }
}

extension Cordwood_V1_RestoreClusterResponse {
    init(_ plan: RestorePlan, at now: Int64) {
        self.init()
        point = .init(plan.point, at: now)
        deletedTopics = plan.deletedTopics
        lacksDefaults = plan.lacksDefaults
        if let next = plan.nextCheck { nextCheck = Int32(clamping: next) }
        missing = plan.losses.map { loss in
            .with {
                $0.partition = loss.log
                $0.reason = loss.reason
                $0.offsets = loss.offsetCount
                $0.startOffset = loss.offsets.lowerBound
                $0.endOffset = loss.offsets.upperBound
            }
        }
        topics = plan.topics.map { topic in
            .with {
                $0.name = topic.name
                $0.offsets = topic.offsetCount
                $0.partitions = Int32(clamping: topic.partitionCount)
                switch topic.coverage {
                case .notTiered: break
                case .awaitingFirstUpload: $0.timeMs = 0
                case .complete(let time): $0.timeMs = time
                }
            }
        }
    }
}

extension Cordwood_V1_VerifyObjectsResponse {
    init(_ report: ArchiveVerifier.Report) {
        self.init()
        partitions = Int32(clamping: report.logCount)
        objects = Int64(report.objectCount)
        readBytes = report.readSize
        leaderless = report.leaderless
        lostPoints = report.pointFlaws
        cursor = report.next?.text ?? ""
        lost = report.losses.map { name, loss in
            .with {
                $0.partition = name
                $0.reason = loss.reason
                $0.unreadableStartOffset = loss.unreadable?.lowerBound ?? 0
                $0.unreadableEndOffset = loss.unreadable?.upperBound ?? 0
            }
        }
    }
}

extension Cordwood_V1_BucketPlan {
    init(_ plan: BucketPlan) {
        self.init()
        effects = plan.effects
        watchMs = plan.watchTime
        losses = plan.losses.map { loss in
            .with {
                $0.topic = loss.topic
                $0.partition = Int32(clamping: loss.partition)
                $0.startOffset = loss.offsets.lowerBound
                $0.endOffset = loss.offsets.upperBound
            }
        }
    }
}

extension Cordwood_V1_PartitionTiers {
    init(_ tiers: PartitionDescription.Tiers) {
        self.init()
        localStartOffset = tiers.localStart.rawValue
        tieredEndOffset = tiers.tieredEnd.rawValue
        uploadedEndOffset = tiers.uploadedEnd.rawValue
        remoteBytes = Int64(clamping: tiers.remoteBytes)
    }
}
