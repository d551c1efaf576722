// SPDX-License-Identifier: Apache-2.0

// The gRPC services of a server.
//
//     grpc-swift ──▶ BookLogService       log.v1.Log               ─┐
//                    LogServiceProvider   cordwood.v1.LogService    ├─▶ Broker ─▶ Partition
//                    TopicServiceProvider cordwood.v1.TopicService ─┘      └────▶ GroupCoordinator
//                    GroupServiceProvider cordwood.v1.GroupService ────────────────────┘
//                    TransactionServiceProvider cordwood.v1.TransactionService ─▶ Broker
//                    SchemaServiceProvider cordwood.v1.SchemaService ─▶ Broker
//                    MemberServiceProvider cordwood.v1.MemberService ─▶ ServerRegistry, ServerGossip
//                    HealthService        grpc.health.v1.Health
//                    ReflectionService    grpc.reflection.v1 and v1alpha
//
// In a cluster, `Relay` passes calls on to the server that leads the partition or coordinates the
// group, so that clients may call any server.
//
// A call validates its request, calls the broker and converts the result. Every failure is a
// `Fault`, which `Fault.rpcError` converts to a gRPC status. Streams run inside `CallLifetime`, which
// ends them when the caller cancels, the deadline passes or the server drains.
