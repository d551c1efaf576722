// SPDX-License-Identifier: Apache-2.0

// State that the cores of several threads have in common.
//
//     core of thread 1 ──┐
//                        ├──▶ Shared ──▶ Lock
//     core of thread 2 ──┘
//
// Like a disk, a `Lock` comes from the owner of a core: a server supplies the system's, and the
// simulator, which has one thread, supplies none.
