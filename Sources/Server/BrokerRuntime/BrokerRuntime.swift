// SPDX-License-Identifier: Apache-2.0

// A server's parts, wired together: its control plane, partitions, coordinators and access rules.
//
//     RequestScope ─▶ TopicAdmin, ClusterAdmin, AccessAdmin ─▶ ControlPlane ─▶ ControlNode
//          │                                                       │ commands
//          └────────▶ Catalog ─▶ Partition ◀── ReplicaManager ◀────┘
//
// `Broker` opens and closes all of them. The `Catalog` finds topics and partitions by name. `Peers/`
// routes the calls between servers.

@_exported public import Callers
@_exported public import ControlCore
@_exported public import Coordinators
@_exported public import HostCore
@_exported public import Members
@_exported public import PartitionRuntime
