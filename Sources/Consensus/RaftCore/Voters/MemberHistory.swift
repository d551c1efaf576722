// SPDX-License-Identifier: Apache-2.0

internal import Positions

/// The configurations in the log, kept so that a truncation can restore an earlier one.
struct MemberHistory: Sendable {
    /// Ascending by index; the first is that of the log's start, or the oldest known.
    private(set) var entries: [RaftStart.IndexedConfiguration]

    init(_ start: RaftStart) {
        entries = [
            RaftStart.IndexedConfiguration(
                index: start.startIndex, configuration: start.configuration)
        ]
        for entry in start.configurations {
            if entry.index <= start.startIndex {
                entries[0].configuration = entry.configuration
            } else {
                precondition(entry.index > entries[entries.count - 1].index, "out of order")
                entries.append(entry)
            }
        }
    }

    /// The configuration in effect: the one in the latest configuration entry.
    var latest: Configuration { entries[entries.count - 1].configuration }

    /// The index of the latest configuration's entry.
    var latestIndex: LogIndex { entries[entries.count - 1].index }

    /// The configuration before the latest one, if the log still holds it.
    var previous: Configuration? {
        entries.count > 1 ? entries[entries.count - 2].configuration : nil
    }

    /// The configuration as of the log's start, or the oldest one known.
    ///
    /// A replica that joined later knows none before the first configuration entry. That entry is
    /// committed by the time such a replica leads, since a later one made it a voter.
    var first: Configuration {
        (entries.first { !$0.configuration.voters.isEmpty } ?? entries[0]).configuration
    }

    mutating func append(_ configuration: Configuration, at index: LogIndex) {
        precondition(index > latestIndex || entries.count == 1, "configurations ascend")
        entries.append(
            RaftStart.IndexedConfiguration(index: index, configuration: configuration))
    }

    /// Removes the configurations of entries from `index` on; returns whether any existed.
    mutating func truncate(from index: LogIndex) -> Bool {
        var isChanged = false
        while entries.count > 1, latestIndex >= index {
            entries.removeLast()
            isChanged = true
        }
        return isChanged
    }

    /// Removes the configurations before the log's new start, except the one in effect there.
    mutating func removeFirst(upTo index: LogIndex) {
        while entries.count > 1, entries[1].index <= index { entries.removeFirst() }
    }

    mutating func reset(_ configuration: Configuration, at index: LogIndex) {
        entries = [RaftStart.IndexedConfiguration(index: index, configuration: configuration)]
    }
}
