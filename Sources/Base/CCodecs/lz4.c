// SPDX-License-Identifier: Apache-2.0
//
// Loads the frame functions of liblz4 (lz4frame.h, unchanged since 1.8), as in Debian's liblz4-1.

#include "ccodecs.h"

#include <string.h>

/// The compression settings: the library's LZ4F_preferences_t.
struct preferences {
    int block_size;
    int block_mode;
    int content_checksum;
    int frame_type;
    unsigned long long content_size;
    unsigned dictionary;
    int block_checksum;
    int level;
    unsigned flushes;
    unsigned favours_opening;
    unsigned reserved[3];
};

/// Java consumers require independent blocks. The batch has its own checksum.
static const struct preferences preferences = {.block_mode = 1};

enum { FORMAT_VERSION = 100 };

static const char *const names[] = {
    "LZ4F_isError",
    "LZ4F_getErrorName",
    "LZ4F_createDecompressionContext",
    "LZ4F_freeDecompressionContext",
    "LZ4F_decompress",
    "LZ4F_compressFrameBound",
    "LZ4F_compressFrame",
};

static union {
    void *all[7];
    struct {
        unsigned (*is_error)(size_t);
        const char *(*error_name)(size_t);
        size_t (*create)(void **, unsigned);
        size_t (*free)(void *);
        size_t (*decompress)(void *, void *, size_t *, const void *, size_t *, const void *);
        size_t (*bound)(size_t, const struct preferences *);
        size_t (*compress)(void *, size_t, const void *, size_t, const struct preferences *);
    };
} lz4;

#if defined(__APPLE__)
#define LIBRARY_FILE "liblz4.1.dylib"
#else
#define LIBRARY_FILE "liblz4.so.1"
#endif

static struct cordwood_library library = {LIBRARY_FILE, names, lz4.all, 7};

bool cordwood_has_lz4(void) { return cordwood_library_is_there(&library); }

void *cordwood_lz4_start(void) {
    void *state = NULL;
    return lz4.is_error(lz4.create(&state, FORMAT_VERSION)) ? NULL : state;
}

void cordwood_lz4_end(void *state) { lz4.free(state); }

struct cordwood_codec_step cordwood_lz4_step(
    void *state, const void *bytes, size_t count, void *room, size_t size
) {
    struct cordwood_codec_step step = {.consumed = count, .produced = size};
    size_t outcome = lz4.decompress(state, room, &step.produced, bytes, &step.consumed, NULL);
    if (lz4.is_error(outcome)) {
        bool is_memory = strcmp(lz4.error_name(outcome), "ERROR_allocation_failed") == 0;
        step.status = is_memory ? CORDWOOD_CODEC_NO_MEMORY : CORDWOOD_CODEC_DAMAGED;
    }
    step.ended = outcome == 0;
    return step;
}

size_t cordwood_lz4_bound(size_t count) { return lz4.bound(count, &preferences); }

size_t cordwood_lz4_pack(const void *bytes, size_t count, void *room, size_t size) {
    size_t outcome = lz4.compress(room, size, bytes, count, &preferences);
    return lz4.is_error(outcome) ? 0 : outcome;
}
