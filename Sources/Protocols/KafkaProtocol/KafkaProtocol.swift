// SPDX-License-Identifier: Apache-2.0

// The messages of Kafka's protocol, with their encoding and decoding.
//
//     bytes ─KafkaReader─▶ RequestStart, RequestRest, request ─▶ … ─▶ response ─KafkaWriter─▶ bytes
//
// `scripts/generate-kafka` creates the messages in `Generated/` from `Definitions/`; `Wire/` has
// the primitive types. `ApiKey` lists the supported requests and their versions.
//
// Input is untrusted: lengths and counts are checked against the received bytes before any memory
// is allocated for them.
