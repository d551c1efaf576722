// SPDX-License-Identifier: Apache-2.0

// Mirrors copy the topics of another cluster, the source, at the same offsets. Promoting a topic
// ends the copying and opens the topic to producers.
//
//                        ┌─ leaders:      MirrorFetcher ───▶ HostCore's ReplicaMirrors ─▶ logs
//     SourceClient ──────┼─ controller:   TopicWatcher ────▶ events of the metadata log
//     Kafka's protocol   │                OffsetImporter ──▶ OffsetImportHandler ─▶ coordinators
//                        └─ any server:   MirrorCommands ──▶ PromotionRequest ─▶ PromotionDriver
//
// A `MirrorNode` holds these components for one server. It stores nothing: the progress of copying
// is in the logs, and each topic's phase and stopped partitions are in the cluster's state. Its
// `MirrorHost` does the I/O.
//
// The dry run, the status and a promotion all judge the source's groups by a `MirrorInventory`.
//
// A source is untrusted. Its responses are decoded here, and every number is checked before its
// use.
