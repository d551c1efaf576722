// SPDX-License-Identifier: Apache-2.0

#include "cx509.h"

#include <CNIOBoringSSL_err.h>
#include <CNIOBoringSSL_evp.h>
#include <CNIOBoringSSL_x509.h>
#include <string.h>

// Every function clears BoringSSL's error queue before it returns. The queue belongs to the thread,
// and a TLS connection on the same thread would take the errors for its own.

cordwood_x509_store *cordwood_x509_store_new(void) {
    return (cordwood_x509_store *)X509_STORE_new();
}

void cordwood_x509_store_free(cordwood_x509_store *store) { X509_STORE_free((X509_STORE *)store); }

bool cordwood_x509_store_add(cordwood_x509_store *store, const uint8_t *der, size_t size) {
    X509 *certificate = d2i_X509(NULL, &der, (long)size);
    bool is_added = certificate != NULL && X509_STORE_add_cert((X509_STORE *)store, certificate);
    X509_free(certificate);
    ERR_clear_error();
    return is_added;
}

/// Returns NULL unless the bytes are one or more certificates.
static STACK_OF(X509) *decode_chain(const uint8_t *der, size_t size) {
    if (size == 0) return NULL;
    STACK_OF(X509) *chain = sk_X509_new_null();
    for (const uint8_t *end = der + size; chain != NULL && der < end;) {
        X509 *certificate = d2i_X509(NULL, &der, end - der);
        if (certificate == NULL || !sk_X509_push(chain, certificate)) {
            X509_free(certificate);
            sk_X509_pop_free(chain, X509_free);
            return NULL;
        }
    }
    return chain;
}

/// Tells a signature that BoringSSL cannot check from one that is wrong.
static cordwood_x509_status signature_status(void) {
    for (uint32_t error; (error = ERR_get_error()) != 0;) {
        int library = ERR_GET_LIB(error), reason = ERR_GET_REASON(error);
        if (library == ERR_LIB_X509 && reason == X509_R_INVALID_PSS_PARAMETERS) {
            return CORDWOOD_X509_UNSUPPORTED_PSS;
        }
        if (library == ERR_LIB_ASN1 && (reason == ASN1_R_UNKNOWN_SIGNATURE_ALGORITHM ||
                                        reason == ASN1_R_DIGEST_AND_KEY_TYPE_NOT_SUPPORTED)) {
            return CORDWOOD_X509_UNSUPPORTED_ALGORITHM;
        }
    }
    return CORDWOOD_X509_UNTRUSTED;
}

static cordwood_x509_status status_of(int error) {
    switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN: return CORDWOOD_X509_UNTRUSTED;
    case X509_V_ERR_CERT_SIGNATURE_FAILURE: return signature_status();
    case X509_V_ERR_UNABLE_TO_DECODE_ISSUER_PUBLIC_KEY: return CORDWOOD_X509_UNSUPPORTED_ALGORITHM;
    case X509_V_ERR_CERT_HAS_EXPIRED: return CORDWOOD_X509_EXPIRED;
    case X509_V_ERR_CERT_NOT_YET_VALID: return CORDWOOD_X509_NOT_YET_VALID;
    case X509_V_ERR_INVALID_PURPOSE: return CORDWOOD_X509_WRONG_PURPOSE;
    default: return CORDWOOD_X509_INVALID;
    }
}

static cordwood_x509_result failure(int error, int depth, X509 *certificate) {
    cordwood_x509_result result = {status_of(error), depth, X509_verify_cert_error_string(error), ""};
    if (certificate != NULL) {
        X509_NAME_oneline(X509_get_subject_name(certificate), result.subject, sizeof result.subject);
    }
    return result;
}

/// Whether a certificate may issue others. Like OpenSSL, this accepts an old root that has the key
/// usage for it and no basic constraints.
static bool may_issue(X509 *certificate, bool is_root) {
    uint32_t flags = X509_get_extension_flags(certificate) & (EXFLAG_BCONS | EXFLAG_KUSAGE);
    return X509_check_ca(certificate) ||
           (is_root && flags == EXFLAG_KUSAGE &&
            (X509_get_key_usage(certificate) & X509v3_KU_KEY_CERT_SIGN));
}

static bool has_purpose(X509 *certificate, cordwood_x509_purpose purpose, bool is_leaf) {
    if (purpose == CORDWOOD_X509_FOR_ANY) return true;
    bool is_client = purpose == CORDWOOD_X509_FOR_CLIENT;
    if (is_leaf) {
        int id = is_client ? X509_PURPOSE_SSL_CLIENT : X509_PURPOSE_SSL_SERVER;
        return X509_check_purpose(certificate, id, 0) == 1;
    }
    // A certificate without the extension has all bits set.
    return X509_get_extended_key_usage(certificate) & (is_client ? XKU_SSL_CLIENT : XKU_SSL_SERVER);
}

/// Checks the extensions of a verified chain, including those of its trusted certificates.
///
/// BoringSSL skips trusted certificates, and OpenSSL does not. Without this check, an intermediate
/// would lose its restrictions by being listed as trusted.
static cordwood_x509_result check_extensions(STACK_OF(X509) *chain, cordwood_x509_purpose purpose) {
    int count = (int)sk_X509_num(chain);
    long intermediates = 0;
    for (int depth = 0; depth < count; depth++) {
        X509 *certificate = sk_X509_value(chain, (size_t)depth);
        uint32_t flags = X509_get_extension_flags(certificate);
        long intermediates_max = X509_get_pathlen(certificate);
        int error = X509_V_OK;
        if (flags & EXFLAG_CRITICAL) {
            error = X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION;
        } else if (depth > 0 && !may_issue(certificate, depth == count - 1)) {
            error = X509_V_ERR_INVALID_CA;
        } else if (!has_purpose(certificate, purpose, depth == 0)) {
            error = X509_V_ERR_INVALID_PURPOSE;
        } else if (intermediates_max >= 0 && intermediates > intermediates_max) {
            error = X509_V_ERR_PATH_LENGTH_EXCEEDED;
        }
        if (error != X509_V_OK) return failure(error, depth, certificate);
        // Self-issued certificates do not count toward the path length (RFC 5280 6.1.4).
        if (depth > 0 && !(flags & EXFLAG_SI)) intermediates++;
    }
    return (cordwood_x509_result){CORDWOOD_X509_VALID, 0, "", ""};
}

cordwood_x509_result cordwood_x509_verify(
    cordwood_x509_store *store, const uint8_t *der, size_t size, cordwood_x509_purpose purpose,
    bool checks_time, int64_t time) {
    ERR_clear_error();
    cordwood_x509_result result = {CORDWOOD_X509_INVALID, 0, "it cannot be decoded", ""};
    STACK_OF(X509) *chain = decode_chain(der, size);
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    if (chain != NULL && context != NULL &&
        X509_STORE_CTX_init(context, (X509_STORE *)store, sk_X509_value(chain, 0), chain)) {
        X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
        if (checks_time) {
            X509_STORE_CTX_set_time_posix(context, 0, time);
        } else {
            X509_STORE_CTX_set_flags(context, X509_V_FLAG_NO_CHECK_TIME);
        }
        if (X509_verify_cert(context) == 1) {
            result = check_extensions(X509_STORE_CTX_get0_chain(context), purpose);
        } else {
            result = failure(
                X509_STORE_CTX_get_error(context), X509_STORE_CTX_get_error_depth(context),
                X509_STORE_CTX_get_current_cert(context));
        }
    }
    X509_STORE_CTX_free(context);
    sk_X509_pop_free(chain, X509_free);
    ERR_clear_error();
    return result;
}

bool cordwood_x509_matches_host(const uint8_t *der, size_t size, const char *host) {
    X509 *certificate = d2i_X509(NULL, &der, (long)size);
    int match = 0;
    if (certificate != NULL) {
        match = X509_check_ip_asc(certificate, host, 0);
        // -2 means that the text is not an IP address.
        if (match == -2) match = X509_check_host(certificate, host, strlen(host), 0, NULL);
    }
    X509_free(certificate);
    ERR_clear_error();
    return match == 1;
}

int cordwood_x509_key_bits(const uint8_t *der, size_t size) {
    X509 *certificate = d2i_X509(NULL, &der, (long)size);
    const EVP_PKEY *key = certificate == NULL ? NULL : X509_get0_pubkey(certificate);
    int bits = key == NULL ? 0 : EVP_PKEY_bits(key);
    X509_free(certificate);
    ERR_clear_error();
    return bits;
}
