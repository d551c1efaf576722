// SPDX-License-Identifier: Apache-2.0

/// The warning about a number of replicas that promises more than it gives.
enum ReplicaWarning {
    /// The warning for settings that a command has set; `nil` if none is needed.
    static func text(for settings: [String: String], of topic: String) -> String? {
        guard settings["replicas"].flatMap({ Int($0) }) == 2 else { return nil }
        return "warning: with replicas=2, \(topic) tolerates no server failure: a partition "
            + "rejects writes while either of its servers is down. With replicas=3, one "
            + "server may be down."
    }
}
