// SPDX-License-Identifier: Apache-2.0

// Runs the mirrors of a server: connects the pure `MirrorNode` to a broker and to its sources.
//
//     operators ──▶ MirrorService ──▶ BrokerMirrorHost ──▶ MirrorNode
//                         ▲                  ├──▶ BrokerPort ──▶ replicas, control plane, servers
//     Broker ─────────────┘                  └──▶ SourceLink ──▶ the brokers of a source
//
// `Agent` creates the `MirrorService` and passes it to the broker, which knows it only as
// `BrokerMirrors`. So a program that embeds a broker compiles neither mirrors nor Kafka's protocol.
