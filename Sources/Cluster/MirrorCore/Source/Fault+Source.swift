// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import KafkaProtocol

extension Fault {
    /// Creates the fault for a Kafka error code in a response of the source.
    init(source code: KafkaErrorCode, about subject: String, needing right: String = "Read") {
        switch code {
        case .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed:
            self.init(
                .accessDenied, "the source does not grant \(right) on \(subject)",
                hint: "Grant that permission to the mirror's user at the source.")
        case .unknownTopicOrPartition, .unknownTopicId:
            self.init(
                .topicNotFound, "the source does not have \(subject)",
                hint: "Check the topic at the source.")
        case .notLeaderOrFollower, .leaderNotAvailable, .fencedLeaderEpoch, .unknownLeaderEpoch,
            .offsetNotAvailable:
            self.init(.unreachable, "the source has no available leader of \(subject)")
        case .coordinatorLoadInProgress, .coordinatorNotAvailable, .notCoordinator:
            self.init(.unreachable, "the source has no available coordinator of \(subject)")
        case .unstableOffsetCommit:
            self.init(.unreachable, "an open transaction at the source has offsets of \(subject)")
        case .securityDisabled: self.init(.invalidArgument, "the source has no authorizer")
        default:
            self.init(
                .unreachable, "the source responds with error \(code.rawValue) for \(subject)")
        }
    }
}
