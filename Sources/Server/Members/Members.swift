// SPDX-License-Identifier: Apache-2.0

// The members of a cluster as a server's request handlers see them, without the code of gossip.
//
//     gossip ──writes──▶ ServerRegistry ──▶ handlers ──ServerGossip──▶ gossip
//
// `ServerRegistry` has the members and their changes. `ServerGossip` is the interface through which
// operators join, leave, query and change keys.
