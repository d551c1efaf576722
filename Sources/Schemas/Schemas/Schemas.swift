// SPDX-License-Identifier: Apache-2.0

// Avro, JSON Schema and Protobuf: parses schemas, compares them, and converts data to and from JSON.
//
//     text + referenced texts ──▶ Schema ──▶ stored text, normal form
//                                   ├──────▶ can it read the data of another one?
//                                   └──────▶ payload ◀──▶ JSON
//
// Nothing is read from a URL or a file. `Walk` limits the depth and the steps of every recursion.
