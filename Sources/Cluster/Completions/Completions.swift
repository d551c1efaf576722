// SPDX-License-Identifier: Apache-2.0

// Asynchronous operations for the pure cores, which have neither tasks nor threads.
//
// An operation takes a `Completion` and calls it once: before it returns, or when an input of a later
// turn brings the result. This module combines such operations, and never delays a result:
//
//     Steps      different operations in sequence; each gets the value of the previous step
//     forEach    one operation for each element, in sequence
//     gather     one operation for each element, concurrently
//
// `PeerCall` declares a request to another server, and `PeerHandlers` answers such requests. `Agenda`
// runs the parts of a core that have work to do or whose timer is due.
