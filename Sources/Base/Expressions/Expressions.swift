// SPDX-License-Identifier: Apache-2.0

// Regular expressions in RE2 syntax, for patterns that come from the network: the tag filters of
// Serf queries and the topic subscriptions of consumers.
//
//     text ──ExpressionParser──▶ tree ──AutomatonBuilder──▶ Expression
//
// Matching never backtracks, and stops when the caller's work budget is exhausted.
