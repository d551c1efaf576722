// SPDX-License-Identifier: Apache-2.0

// The client of stores that speak the protocol of Amazon S3.
//
//     S3Bucket ──▶ S3Client ──▶ Transport ──▶ the store
//     four calls   signs and    one blocking
//                  retries      HTTP exchange
//                     └──▶ CredentialCache ──▶ CredentialLoader ──▶ file, variables or endpoint
//
// `S3Client` is made from `BucketSettings`, and hands out buckets. Calls block their threads, while
// an event loop of this module moves the bytes. `BucketCheck` tries each call once.
//
// A call succeeds only on a response that proves its effect, never on a status alone.
