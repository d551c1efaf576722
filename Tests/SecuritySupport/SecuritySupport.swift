// SPDX-License-Identifier: Apache-2.0

// The shared parts of the tests that need swift-crypto: a certificate authority and a SCRAM client.
// They are not in TestSupport, so that `scripts/test cores` does not compile BoringSSL.
