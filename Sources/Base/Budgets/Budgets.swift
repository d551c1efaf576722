// SPDX-License-Identifier: Apache-2.0

// Limits on the memory of buffers, which callers reserve before they allocate.
//
//     received bytes ──▶ Intake ──────┐
//                                     ├──▶ MemoryBudget
//     responses ───────▶ Reservation ─┘
//
// A `MemoryBudget` counts the bytes of one kind of buffer, and queues callers while it is full. An
// `Intake` holds the bytes that one connection has received, and a `Reservation` the bytes of one
// response. `ResponsePace` chooses the size of the next response.
