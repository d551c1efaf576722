// SPDX-License-Identifier: Apache-2.0

// The messages and stubs of the gRPC API, for server and client.
//
// `Generated/` is created from `proto/` by `scripts/generate-protos` and never edited. It contains
// log.v1, cordwood.v1, gRPC's health and reflection, and `DescriptorSet`, which reflection returns.
// The request of each unary method conforms to ``UnaryRequest``, which names the method and its response.
//
// `Conversions/` converts between messages and the types of the module `Records`, directly from and
// to the bytes of a batch where speed matters.
//
// `Producing/` has the rules that the client and the server's HTTP API share: the partition of a key,
// and the record that a dead letter sends back.
