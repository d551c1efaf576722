// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import Logging

extension GroupObservation {
    /// Writes the event to the server's log.
    func log(to logger: Logger) {
        switch self {
        case .rebalanceBegan(let group, let generation, let reason):
            logger.debug(
                "a group is rebalanced",
                metadata: [
                    "group": "\(group)", "generation": "\(generation)",
                    "reason": "\(reason.rawValue)",
                ])
        case .generationBegan(let group, let generation, let memberCount, let protocolName):
            logger.info(
                "a group has a new generation",
                metadata: [
                    "group": "\(group)", "generation": "\(generation)",
                    "members": "\(memberCount)", "protocol": "\(protocolName)",
                ])
        case .becameStable(let group, let generation):
            logger.debug(
                "a group is stable",
                metadata: ["group": "\(group)", "generation": "\(generation)"])
        case .becameEmpty(let group, let generation):
            logger.info(
                "the last member left a group",
                metadata: ["group": "\(group)", "generation": "\(generation)"])
        case .memberRemoved(let group, let memberID, let reason):
            logger.info(
                "a member is no longer in its group",
                metadata: [
                    "group": "\(group)", "member": "\(memberID)", "reason": "\(reason.rawValue)",
                ])
        case .groupRemoved(let group):
            logger.info("a group was removed", metadata: ["group": "\(group)"])
        case .offsetsExpired(let group, let count):
            logger.info(
                "offsets of a group have expired",
                metadata: ["group": "\(group)", "count": "\(count)"])
        case .appendFailed(let group):
            logger.warning(
                "what a group has done could not be stored", metadata: ["group": "\(group)"])
        }
    }
}
