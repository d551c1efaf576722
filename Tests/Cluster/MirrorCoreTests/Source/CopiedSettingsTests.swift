// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import KafkaProtocol
import Testing

@testable import MirrorCore

@Suite("The settings that a mirror copies")
struct CopiedSettingsTests {
    /// - Parameter source: Kafka's code for the origin of the values: 1 the topic, 5 its default.
    private func copy(_ values: KeyValuePairs<String, String?>, source: Int8) -> CopiedSettings {
        let configs = values.map { name, value in
            var config = DescribeConfigsResponse.DescribeConfigsResourceResult()
            (config.name, config.value, config.configSource) = (name, value, source)
            return config
        }
        return CopiedSettings(configs, messageBytesLimit: 1 << 20)
    }

    @Test("include inherited values, but not defaults that have no effect here") func inherited() {
        let copied = copy(
            [
                "retention.ms": "604800000", "cleanup.policy": "delete", "preallocate": "false",
                "unknown": "1", "segment.ms": nil,
            ], source: 5)
        #expect(copied.values.map(\.name) == ["cleanup.policy", "retention.ms"])
        #expect(copied.values.map(\.value) == ["delete", "604800000"] && copied.refused.isEmpty)
    }

    @Test("leave out replication, durability and tiers without a report") func local() {
        let copied = copy(
            [
                "min.insync.replicas": "2", "unclean.leader.election.enable": "true",
                "flush.ms": "1", "remote.storage.enable": "true", "local.retention.ms": "1",
                "leader.replication.throttled.replicas": "0:1",
            ], source: 1)
        #expect(copied.values.isEmpty && copied.refused.isEmpty)
    }

    @Test("list the values that this cluster refuses") func refused() {
        let copied = copy(
            ["segment.bytes": "14", "max.message.bytes": "2000000", "unknown": "1"], source: 1)
        #expect(copied.values.isEmpty && copied.refused.count == 3)
    }
}
