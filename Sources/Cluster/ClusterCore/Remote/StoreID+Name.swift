// SPDX-License-Identifier: Apache-2.0

package import Faults

extension StoreID {
    /// The only one of the clusters in a bucket that have a `cluster.name`.
    package init(named name: String, among namesakes: [StoreID]) throws(Fault) {
        guard let first = namesakes.first else { throw .noStoredCluster(named: name) }
        guard namesakes.count == 1 else {
            throw Fault(
                .invalidArgument,
                "several clusters in the bucket are named \(TopicName.quoted(name)): "
                    + ClusterSurvey.list(namesakes.map(\.text)),
                hint: "Use an id; `cordwood remote points` shows the newest points of each.")
        }
        self = first
    }
}

extension Fault {
    package static func noStoredCluster(named name: String) -> Fault {
        Fault(
            .invalidArgument,
            "no other cluster in the bucket is named \(TopicName.quoted(name)), and an id has 32 "
                + "hexadecimal digits",
            hint: "cordwood remote points lists the clusters in the bucket.")
    }
}
