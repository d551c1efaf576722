// SPDX-License-Identifier: Apache-2.0

// Mirrors copy the topics of another cluster, the source, at the same offsets until they are promoted.
//
//                        ┌─ leaders:      Fetcher ─────────▶ HostCore's ReplicaMirrors ─▶ logs
//     SourceCluster ─────┼─ controller:   TopicWatcher ────▶ events of the metadata log
//     Kafka's protocol   │                OffsetImporter ──▶ ImportGate ─▶ coordinators
//                        └─ any server:   MirrorCommands ──▶ Promotion ─▶ PromotionDriver
//
// A `MirrorNode` holds these components for one server. It stores nothing: positions are in the logs,
// and phases and stops are in the cluster's state. Its `MirrorHost` does the I/O.
//
// A source is untrusted. Its responses are decoded here, and every number is checked before its use.
