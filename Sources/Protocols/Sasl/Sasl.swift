// SPDX-License-Identifier: Apache-2.0

// Logins with a name and a password: both sides of PLAIN and SCRAM, without I/O.
//
//     client ──first message──▶ ScramExchange ──challenge──▶ client ──last message──▶ finish
//     client ──PlainMessage──▶ ScramCredential.accepts, or PasswordCache if it was right lately
//
// The cluster keeps a `ScramCredential` for each user and mechanism; this module makes it from a
// password. Random bytes and the time come from the caller. `ScramLogin` and `InitialResponse` are
// the client's side.
