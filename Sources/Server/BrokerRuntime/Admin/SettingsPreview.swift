// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import ControlCore
internal import Faults
internal import HostCore
internal import PartitionRuntime
internal import Replication

/// The consequences of a change of settings, with figures from the leaders of the partitions.
package struct SettingsPreview: Sendable {
    /// A topic whose records go sooner after the change.
    package struct Removal: Sendable {
        package let topic: String
        package let verdict: SettingsVerdict
        /// The sums over the partitions whose leaders have answered.
        package var forecast = RetentionForecast()
        /// The number of the other partitions.
        package var unknownCount: Int
    }

    package let kept: [KeptSetting]
    /// Sorted by topic; without topics that are known to be empty.
    package let removals: [Removal]
}

extension PartitionQueries {
    /// Asks the leaders what a plan deletes.
    func preview(of plan: SettingsPlan) async -> SettingsPreview {
        let entries = plan.entries.filter(\.verdict.removesRecords)
        let forecasts = await ask(questions(about: entries))
        let removals = entries.map { entry in
            var removal = SettingsPreview.Removal(
                topic: entry.topic.name, verdict: entry.verdict,
                unknownCount: entry.topic.partitionCount)
            for number in 0..<entry.topic.partitionCount {
                guard let found = forecasts[RaftGroupID(topic: entry.topic.id, partition: number)]
                else { continue }
                removal.forecast.add(found)
                removal.unknownCount -= 1
            }
            return removal
        }
        return SettingsPreview(
            kept: plan.kept,
            removals: removals.filter { $0.forecast.recordCount > 0 || $0.unknownCount > 0 })
    }

    /// The questions for each leader.
    private func questions(about entries: [SettingsPlan.Entry]) -> [UInt32: [ForecastCall.Question]]
    {
        var questions: [UInt32: [ForecastCall.Question]] = [:]
        // The log starts of a mirror's source are not known here.
        for entry in entries where !entry.verdict.startsFollowingSource {
            let retention = entry.verdict.settings.actingRetention
            let limits = RetentionForecast.Limits(
                milliseconds: retention.milliseconds, bytes: retention.bytes,
                deletesEvicted: entry.verdict.deletesArchive)
            for partition in catalog[entry.topic.id]?.partitions ?? [] {
                // A partition without a leader counts as unknown.
                guard let leader = try? leader(of: partition) else { continue }
                questions[leader, default: []].append(.init(group: partition.group, limits: limits))
            }
        }
        return questions
    }

    private func ask(_ questions: [UInt32: [ForecastCall.Question]]) async -> [RaftGroupID:
        RetentionForecast]
    {
        await withTaskGroup(of: [(RaftGroupID, RetentionForecast?)].self) { group in
            for (server, questions) in questions {
                group.addTask {
                    // The partitions of a server that does not answer count as unknown.
                    let response = try? await peers.call(server, ForecastCall(questions: questions))
                    return Array(zip(questions.map(\.group), response?.forecasts ?? []))
                }
            }
            return await group.reduce(into: [:]) { all, found in
                for (partition, forecast) in found { all[partition] = forecast }
            }
        }
    }

    func answer(_ call: ForecastCall) async -> ForecastCall.Response {
        var forecasts: [RetentionForecast?] = []
        for question in call.questions {
            let (topic, number) = (question.group.topic, Int(question.group.partition))
            // The asker reports the partition as unknown.
            forecasts.append(
                try? await ledPartition(topic, number).forecast(under: question.limits))
        }
        return ForecastCall.Response(forecasts: forecasts)
    }
}
