// SPDX-License-Identifier: Apache-2.0

// Loads the stable functions of libzstd (since 1.4), as in Debian's libzstd1.

#include "ccodecs.h"

/// The library's error codes for "out of memory" and "output buffer too small".
enum { ERROR_MEMORY = 64, ERROR_ROOM = 70 };

static const char *const names[] = {
    "ZSTD_isError", "ZSTD_getErrorCode", "ZSTD_decompress", "ZSTD_compressBound", "ZSTD_compress",
};

static union {
    void *all[5];
    struct {
        unsigned (*is_error)(size_t);
        int (*error_code)(size_t);
        size_t (*decompress)(void *, size_t, const void *, size_t);
        size_t (*bound)(size_t);
        size_t (*compress)(void *, size_t, const void *, size_t, int);
    };
} zstd;

#if defined(__APPLE__)
#define LIBRARY_FILE "libzstd.1.dylib"
#else
#define LIBRARY_FILE "libzstd.so.1"
#endif

static struct cordwood_library library = {LIBRARY_FILE, names, zstd.all, 5};

bool cordwood_has_zstd(void) { return cordwood_library_is_there(&library); }

enum cordwood_codec_status cordwood_zstd_open(
    const void *frame, size_t count, void *room, size_t size, size_t *produced
) {
    size_t outcome = zstd.decompress(room, size, frame, count);
    if (!zstd.is_error(outcome)) {
        *produced = outcome;
        return CORDWOOD_CODEC_GOOD;
    }
    *produced = 0;
    switch (zstd.error_code(outcome)) {
    case ERROR_MEMORY: return CORDWOOD_CODEC_NO_MEMORY;
    case ERROR_ROOM: return CORDWOOD_CODEC_NO_ROOM;
    default: return CORDWOOD_CODEC_DAMAGED;
    }
}

size_t cordwood_zstd_bound(size_t count) { return zstd.bound(count); }

size_t cordwood_zstd_pack(const void *bytes, size_t count, void *room, size_t size, int level) {
    size_t outcome = zstd.compress(room, size, bytes, count, level);
    return zstd.is_error(outcome) ? 0 : outcome;
}
