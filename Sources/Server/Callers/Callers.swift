// SPDX-License-Identifier: Apache-2.0

// The clients of a server, whatever their protocol.
//
//     connection ──▶ Caller ──▶ ClientTable, ClientUsage
//
// A `Caller` is the identity behind requests. `ClientTable` lists the connections and recent refusals,
// `ClientUsage` counts against quotas, and `AddressLimiter` bounds the work before authentication.
