// SPDX-License-Identifier: Apache-2.0

internal import GroupCore
internal import Logging

extension GroupObservation {
    /// Writes the event to the server's log.
    func log(to logger: Logger) {
        switch self {
        case .rebalanceBegan(let group, let generation, let reason):
            logger.debug(
                "group rebalance started",
                metadata: [
                    "group": "\(group)", "generation": "\(generation)",
                    "reason": "\(reason.rawValue)",
                ])
        case .generationBegan(let group, let generation, let memberCount, let protocolName):
            logger.info(
                "group generation started",
                metadata: [
                    "group": "\(group)", "generation": "\(generation)",
                    "members": "\(memberCount)", "protocol": "\(protocolName)",
                ])
        case .becameStable(let group, let generation):
            logger.debug(
                "group is stable",
                metadata: ["group": "\(group)", "generation": "\(generation)"])
        case .becameEmpty(let group, let generation):
            logger.info(
                "group is empty",
                metadata: ["group": "\(group)", "generation": "\(generation)"])
        case .memberRemoved(let group, let memberID, let reason):
            logger.info(
                "group member removed",
                metadata: [
                    "group": "\(group)", "member": "\(memberID)", "reason": "\(reason.rawValue)",
                ])
        case .groupRemoved(let group):
            logger.info("group deleted", metadata: ["group": "\(group)"])
        case .offsetsExpired(let group, let count):
            logger.info(
                "group offsets expired",
                metadata: ["group": "\(group)", "count": "\(count)"])
        case .appendFailed(let group):
            logger.warning(
                "cannot store group state", metadata: ["group": "\(group)"])
        }
    }
}
