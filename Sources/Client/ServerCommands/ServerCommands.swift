// SPDX-License-Identifier: Apache-2.0

// The root of the command line, and the verbs that run a server or read its settings and files.
//
//     arguments ─▶ Program ─▶ Verb ─▶ Agent      (dev, serve, config, login, remote check)
//                                  ─▶ CommitLog  (debug: no server may run)
//                                  ─▶ Commands   (all verbs that call a cluster)
//
// `CordwoodCommand` lists the verbs of both modules. `Program` parses the arguments, runs the verb,
// and reports its error. A verb that needs nothing of the server belongs in `Commands`, which a change
// of the control plane does not recompile.
