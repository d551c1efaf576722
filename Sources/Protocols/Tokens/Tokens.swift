// SPDX-License-Identifier: Apache-2.0

// Bearer tokens (RFC 7519) without cryptography or I/O: their form, and what their claims mean.
//
//     BearerMessage ──▶ WebToken ──IssuerSettings, time──▶ TokenIdentity, or TokenRefusal
//
// `KeySchedule` decides when the keys of an issuer are fetched. The module `Issuers` fetches them and
// verifies signatures. Times come from the caller, in milliseconds.
