// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import KafkaProtocol
import Testing

@testable import MirrorCore

@Suite("The settings that a mirror copies")
struct CopiedSettingsTests {
    /// - Parameter source: Kafka's `config_source`: 1 for a topic's override, 5 for a built-in
    ///   default.
    private func copy(_ values: KeyValuePairs<String, String?>, source: Int8) -> CopiedSettings {
        let configs = values.map { name, value in
            var config = DescribeConfigsResponse.DescribeConfigsResourceResult()
            config.name = name
            config.value = value
            config.configSource = source
            return config
        }
        return CopiedSettings(configs, messageBytesLimit: 1 << 20)
    }

    @Test("a source's default setting is copied only if that setting has an effect in Cordwood")
    func inherited() {
        let copied = copy(
            [
                "retention.ms": "604800000", "cleanup.policy": "delete", "preallocate": "false",
                "unknown": "1", "segment.ms": nil,
            ], source: 5)
        #expect(copied.values.map(\.name) == ["cleanup.policy", "retention.ms"])
        #expect(copied.values.map(\.value) == ["delete", "604800000"] && copied.refused.isEmpty)
    }

    @Test("a mirror silently omits a source topic's replication, durability and tiering settings")
    func local() {
        let copied = copy(
            [
                "min.insync.replicas": "2", "unclean.leader.election.enable": "true",
                "flush.ms": "1", "remote.storage.enable": "true", "local.retention.ms": "1",
                "leader.replication.throttled.replicas": "0:1",
            ], source: 1)
        #expect(copied.values.isEmpty && copied.refused.isEmpty)
    }

    @Test("a mirror reports a source topic's invalid or unknown settings as refused")
    func refused() {
        let copied = copy(
            ["segment.bytes": "14", "max.message.bytes": "2000000", "unknown": "1"], source: 1)
        #expect(copied.values.isEmpty && copied.refused.count == 3)
    }
}
