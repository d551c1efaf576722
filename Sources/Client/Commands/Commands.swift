// SPDX-License-Identifier: Apache-2.0

// The verbs of the command line that need no part of the server, one file each.
//
//     Verb ─▶ CordwoodClient   (produce, consume, topic, bench)
//      │
//      ▼
//     Session: Output for data, Console for people, Input, the environment
//
// A verb is parsed from the arguments. It reaches its environment only through the `Session`, so
// tests run verbs without a process. An error becomes an `ErrorReport` and a
// `ProgramStatus`. Standard output carries data only. `ServerCommands` has the root command.
