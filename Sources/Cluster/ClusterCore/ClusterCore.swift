// SPDX-License-Identifier: Apache-2.0

// The state of servers and topics, and of cluster members, as pure functions of events.
//
// `ClusterState` is the result of a sequence of `ClusterEvent`s, which the metadata log stores.
// Every server applies the same events, and `apply` decides what becomes of a request and returns
// the answer.
//
// `Placement.choose` finds servers for the replicas of new partitions, `ControllerMembers` the
// voters of the metadata log's own group, and `MemberPlan` the way from a group's present members
// to the wanted ones. `RackSpread` keeps voters in different racks. `TopicSettings` has each
// setting's name, range and default; `TopicName` checks names.
//
// `ServerDirectory` is the result of a sequence of `MemberEvent`s, which come from gossip and are
// not stored.
//
// `ClusterSurvey` finds the problems of a cluster in the reports of its servers.
//
// This module has no side effects: its caller makes an event durable before applying it.
