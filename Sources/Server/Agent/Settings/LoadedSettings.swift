// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import HostCore
internal import TransactionCore

/// Settings with the source of each value.
public struct LoadedSettings: Sendable, Equatable {
    /// The settings.
    public var settings: Settings
    /// Each key's value and source, in the order of the reference page.
    public var entries: [Entry]

    /// One key as `cordwood config show` prints it.
    public struct Entry: Sendable, Equatable {
        /// The key, such as `log.level`.
        public var key: String
        /// The value as it would be written in the file; `***` for a secret.
        public var value: String
        /// The source of the value.
        public var source: SettingSource
    }

    /// Lowers the default of `limits.record` to a small `limits.queue`, which must hold a record.
    mutating func fitRecordLimitToQueue() {
        guard let index = entries.firstIndex(where: { $0.key == "limits.record" }),
            entries[index].source == .defaults
        else { return }
        let limits = settings.limits
        settings.limits.recordBytes = min(limits.recordBytes, max(limits.queueBytes, 4 << 20))
        entries[index].value = SettingText.text(bytes: settings.limits.recordBytes)
    }

    /// The limits that are no budgets, but whose defaults shrink with a small `memory.limit`.
    private static let cappedLimits: [(key: String, path: SettingPath<Int>, divisor: Int)] = [
        ("kafka.limits.request", \.kafka.requestBytes, 4),
        ("limits.connection.total", \.limits.connections, 128 << 10),
        ("limits.open_streams", \.memory.streamsMax, 128 << 10),
    ]

    /// Gives the sizes that are not set their parts of `memory.limit`.
    ///
    /// - Parameters:
    ///   - available: The limit if that is not set; without it the sizes keep their defaults.
    ///   - serverCount: The servers that share the process.
    mutating func divideMemory(available: Int?, serverCount: Int, besides set: Set<String>) {
        guard let whole = settings.memory.limit > 0 ? settings.memory.limit : available else {
            return
        }
        settings.memory.limit = max((whole >> 20) << 20, SettingsTable.memoryLimits.lowerBound)
        let limit = max(whole / serverCount, SettingsTable.memoryLimits.lowerBound)
        // The cache of a bucket and the memory of mirrors are taken from all other budgets alike.
        let rest = max(
            limit / 2, limit - (settings.remoteCacheBytes + settings.mirrorBytes) / 7 * 8)
        for definition in SettingsTable.definitions where !set.contains(definition.key) {
            if let share = definition.share {
                settings[keyPath: share.path] = share.size(of: rest)
            }
        }
        for (key, path, divisor) in Self.cappedLimits where !set.contains(key) {
            settings[keyPath: path] = min(settings[keyPath: path], limit / divisor)
        }
        if settings.memory.partitionBytes == nil {
            settings.memory.partitionBytes = ((limit / 3 * 2) >> 20) << 20
        }
        if set.contains("kafka.transactions.ids"), !set.contains("memory.transactions") {
            let coordinators = settings.listen.peersAddress == nil ? 1 : GroupsTopic.partitionCount
            let size = coordinators * settings.kafka.transactionalIDs * TransactionSettings.idSize
            settings.memory.transactionBytes = max(settings.memory.transactionBytes, size)
        }
        // Earlier releases counted the responses of Kafka clients in that setting.
        if set.contains("kafka.limits.total"), !set.contains("memory.responses") {
            settings.memory.responseBytes = min(
                settings.memory.responseBytes, settings.kafka.totalBytes)
        }
        for definition in SettingsTable.definitions
        where definition.share != nil
            || ["memory.limit", "memory.partitions"].contains(definition.key)
            || Self.cappedLimits.contains(where: { $0.key == definition.key })
        {
            guard let index = entries.firstIndex(where: { $0.key == definition.key }) else {
                continue
            }
            entries[index].value = definition.read(settings)
        }
    }

    /// The warning if the budgets leave less than an eighth of `memory.limit` to the rest of the process.
    var memoryWarning: String? {
        let shares = SettingsTable.definitions.compactMap(\.share)
        let (sum, limit) = (
            shares.reduce(settings.remoteCacheBytes + settings.mirrorBytes) {
                $0 + settings[keyPath: $1.path]
            },
            settings.memory.limit
        )
        guard limit > 0, sum > limit / 8 * 7 else { return nil }
        return "the memory budgets add up to \(SettingText.text(bytes: sum)), more than 7/8 of "
            + "memory.limit (\(SettingText.text(bytes: limit))). Set them to auto, or raise the limit."
    }
}
