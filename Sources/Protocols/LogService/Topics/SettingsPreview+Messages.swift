// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import LogAPI

extension Cordwood_V1_KeptSetting {
    init(_ kept: KeptSetting, named topic: String) {
        self.init()
        self.topic = topic
        name = kept.setting.name
        value = kept.setting.value
    }
}

extension Cordwood_V1_RecordRemoval {
    init(_ removal: SettingsPreview.Removal, named topic: String) {
        self.init()
        self.topic = topic
        records = removal.forecast.recordCount
        deletedRecords = removal.forecast.deletedCount
        deletedBytes = removal.forecast.deletedBytes
        unknownPartitions = Int32(clamping: removal.unknownCount)
        shortensRetention = removal.verdict.shortensRetention
        startsCompaction = removal.verdict.startsCompaction
        endsTiering = removal.verdict.deletesArchive
    }
}

extension RequestScope {
    /// The name of a topic that the request does not name; empty unless the caller may describe it.
    func shownName(of topic: String) -> String {
        allows(.describe, on: Resource(.topic, topic), isSilent: true) ? topic : ""
    }
}
