// SPDX-License-Identifier: Apache-2.0

// The interface to files, implemented with POSIX system calls.
//
//     PosixFileSystem ──▶ PosixFile ──▶ Descriptor ──▶ SystemCall
//                                          │
//                       DescriptorBudget, EarlySyncer, Namespace
//
// No other module calls the operating system for files. The number of open `PosixFile` objects is
// not limited: their descriptors are closed and reopened within a budget, and follow renames and
// removals. A written file is synced before its descriptor is closed.
