// SPDX-License-Identifier: Apache-2.0

internal import SerfWire

/// Checks whether all nodes of two tables have a protocol version in common.
///
/// ```
///   supported by live nodes:     ├─────────┤
///                                     ├──────────┤
///   common to live nodes:             ├────┤        each node, dead or alive, must use
///                                  lowest  highest   a version in this range
/// ```
struct VersionCheck {
    private var swim = Common()
    private var serf = Common()

    private struct Common {
        var lowest: UInt8 = 0
        var highest = UInt8.max

        mutating func narrow(from least: UInt8, to most: UInt8) {
            lowest = max(lowest, least)
            highest = min(highest, most)
        }

        func holds(_ version: UInt8) -> Bool { lowest <= version && version <= highest }
    }

    /// Restricts the common range to the versions of a live node.
    mutating func narrow(to versions: Versions) {
        swim.narrow(from: versions.swimMin, to: versions.swimMax)
        serf.narrow(from: versions.serfMin, to: versions.serfMax)
    }

    /// Returns why a node's versions are incompatible, or `nil`.
    func refusal(of node: String, _ versions: Versions) -> String? {
        guard swim.holds(versions.swimCurrent) else {
            return "\(node) uses memberlist protocol \(versions.swimCurrent), but the cluster "
                + "supports \(swim.lowest) to \(swim.highest)"
        }
        guard serf.holds(versions.serfCurrent) else {
            return "\(node) uses Serf protocol \(versions.serfCurrent), but the cluster supports "
                + "\(serf.lowest) to \(serf.highest)"
        }
        return nil
    }
}
