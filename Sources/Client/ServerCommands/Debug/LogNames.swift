// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import HostCore

/// Readable names for logs, whose folders are named by topic id.
struct LogNames {
    private var topics: [TopicID: String] = [:]

    /// Takes the names from a state; logs that are missing there keep their folder's name.
    init(_ state: ClusterState = ClusterState()) {
        for topic in state.topics { topics[topic.id] = topic.name }
    }

    /// The last component of a path.
    static func folder(of path: String) -> String {
        path.split(separator: "/").last.map(String.init) ?? path
    }

    /// Returns a name such as `orders-0` for a partition's folder, or the folder's own name.
    func name(of path: String) -> String {
        let last = Self.folder(of: path)
        guard let folder = ReplicaFolder(name: last), let topic = topics[folder.topic] else {
            return last
        }
        return "\(topic)-\(folder.partition)"
    }
}
