// SPDX-License-Identifier: Apache-2.0

// The decisions of the schema registry, with the behaviour and the error codes of Confluent's API.
//
//     RegistryState ──▶ RegistryReader ──▶ versions that the caller may see
//                            ├──▶ RegistryPlanner (SchemaCandidate, SubjectRules) ──▶ SchemaChange
//                            └──▶ SubjectChanges (deletions, settings, reserved ids) ──▶ SchemaChange
//
// `BrokerRuntime` adds rights, catching up and committing; `Admin` and `LogService` add the protocols.
