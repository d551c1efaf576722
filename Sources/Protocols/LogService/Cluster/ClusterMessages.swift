// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import LogAPI
internal import SwiftProtobuf

extension Cordwood_V1_GetClusterStatusResponse {
    init(_ survey: ClusterSurvey) {
        self.init()
        let health = survey.health
        healthy = health.isHealthy
        restartAllowed = health.allowsRestart
        problems = health.problems.map(Cordwood_V1_ClusterProblem.init)
        servers = Int32(clamping: survey.servers.count)
        partitions = Int32(clamping: health.partitionCount)
        leaderlessPartitions = Int32(clamping: health.leaderlessCount)
        underReplicatedPartitions = Int32(clamping: health.underReplicatedCount)
        featureLevel = Int32(survey.cluster.featureLevel)
        featureLevelHeldBy = survey.cluster.levelHolders.map { Int32(clamping: $0) }
    }
}

extension Cordwood_V1_ReplicaMove {
    init(_ move: ReplicaMove) {
        self.init()
        topic = move.topic
        partition = Int32(clamping: move.partition)
        from = Int32(clamping: move.from)
        to = Int32(clamping: move.to)
        bytes = move.bytes
    }
}

extension Cordwood_V1_ClusterProblem {
    init(_ problem: ClusterProblem) {
        self.init()
        kind = problem.name
        severity = problem.isWarning ? "warning" : "error"
        message = problem.message
        remedy = problem.remedy
        servers = problem.servers.map { Int32(clamping: $0) }
    }
}

extension Cordwood_V1_ClusterServer {
    init(_ server: ServerSummary) {
        self.init()
        number = Int32(clamping: server.number)
        name = server.name
        mode = server.mode.word
        state = server.state.rawValue
        replicas = Int32(clamping: server.replicaCount)
        leaders = Int32(clamping: server.leaderCount)
        if let start = server.start {
            rack = start.rack
            version = start.release
            grpcAddress = start.grpcAddress
            kafkaAddress = start.kafkaAddress
            peersAddress = start.peersAddress
        }
        if let report = server.report {
            disk = report.disk.word
            diskFreeBytes = report.freeBytes
            diskTotalBytes = report.totalBytes
        }
    }
}

extension Cordwood_V1_RecoverClusterResponse {
    init(_ losses: ClusterLosses) {
        self.init()
        lostServers = losses.servers.map { Int32(clamping: $0) }
        controller = Int32(clamping: losses.controller ?? 0)
        topicsOnlyInBucket = losses.topicsOnlyInBucket
        missingInBucket = losses.missingInBucket
        partitions = losses.partitions.map { loss in
            .with {
                $0.topic = loss.topic
                $0.partition = Int32(clamping: loss.number)
                $0.replicas = Int32(clamping: loss.replicaCount)
                $0.remainingServers = loss.remaining.map { Int32(clamping: $0) }
                $0.source = Int32(clamping: loss.source ?? 0)
                $0.endOffset = loss.end
                $0.damaged = loss.isDamaged
                $0.fromBucket = loss.isFromBucket
            }
        }
    }
}

extension ServerMode {
    /// The mode's name in the API.
    var word: String {
        switch self {
        case .open: "open"
        case .maintenance: "maintenance"
        case .draining: "draining"
        }
    }
}

extension ServerReport.Disk {
    /// The state's name in the API.
    fileprivate var word: String {
        switch self {
        case .hasRoom: "ok"
        case .low: "low"
        case .full: "full"
        }
    }
}
