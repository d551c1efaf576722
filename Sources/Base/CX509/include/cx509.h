// SPDX-License-Identifier: Apache-2.0
#ifndef CORDWOOD_CX509_H
#define CORDWOOD_CX509_H

// Certificate verification by the BoringSSL of swift-nio-ssl, whose Swift API cannot choose the
// purpose or report why a certificate failed. All certificates are passed in DER.

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// A set of trusted certificates. Once it is filled, any number of threads may verify with it.
typedef struct cordwood_x509_store cordwood_x509_store;

typedef enum {
    CORDWOOD_X509_FOR_ANY,
    CORDWOOD_X509_FOR_CLIENT,
    CORDWOOD_X509_FOR_SERVER,
} cordwood_x509_purpose;

typedef enum {
    CORDWOOD_X509_VALID,
    CORDWOOD_X509_UNTRUSTED,
    CORDWOOD_X509_EXPIRED,
    CORDWOOD_X509_NOT_YET_VALID,
    CORDWOOD_X509_WRONG_PURPOSE,
    CORDWOOD_X509_UNSUPPORTED_PSS,
    CORDWOOD_X509_UNSUPPORTED_ALGORITHM,
    CORDWOOD_X509_INVALID,
} cordwood_x509_status;

typedef struct {
    cordwood_x509_status status;
    /// The position of the failed certificate in the chain; 0 is the leaf.
    int depth;
    /// BoringSSL's description of the failure, in static memory.
    const char *description;
    /// The subject of the failed certificate in printable ASCII, terminated by a zero byte.
    char subject[128];
} cordwood_x509_result;

/// Returns NULL if memory is exhausted.
cordwood_x509_store *cordwood_x509_store_new(void);

void cordwood_x509_store_free(cordwood_x509_store *store);

/// Returns false if the certificate cannot be decoded.
bool cordwood_x509_store_add(cordwood_x509_store *store, const uint8_t *der, size_t size);

/// Verifies concatenated certificates, the leaf first, as `openssl verify -partial_chain` does.
///
/// `time` is in seconds since 1970, and validity periods are ignored unless `checks_time` is set.
cordwood_x509_result cordwood_x509_verify(
    cordwood_x509_store *store, const uint8_t *chain, size_t size, cordwood_x509_purpose purpose,
    bool checks_time, int64_t time);

/// Returns whether a certificate is valid for a host name or an IP address.
bool cordwood_x509_matches_host(const uint8_t *der, size_t size, const char *host);

/// Returns the size of a certificate's public key in bits, or 0 if BoringSSL cannot use the key.
int cordwood_x509_key_bits(const uint8_t *der, size_t size);

#endif
