// SPDX-License-Identifier: Apache-2.0

// The part that partitions and consumer groups play in transactions.
//
//     participant ──admit──▶ coordinator      may this producer write here?     AdmissionGate
//     participant ◀──end──── coordinator      commit or abort this ticket
//     participant ─inquire─▶ coordinator      is this old ticket still open?    InquirySchedule
//
// A `Participant` stores nothing of a transaction before the coordinator has granted its ticket, and the
// coordinator grants it only to participants that it will end. So no transaction hangs. Servers exchange
// these steps as `TransactionCall`s, which may be lost, delayed and repeated.
