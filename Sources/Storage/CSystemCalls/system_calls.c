// SPDX-License-Identifier: Apache-2.0

#define _GNU_SOURCE
#include "system_calls.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>
#ifdef __linux__
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#endif
#ifdef __GLIBC__
#include <malloc.h>
#endif

long cordwood_pread_cached(int descriptor, void *buffer, size_t count, int64_t position) {
#ifdef RWF_NOWAIT
    struct iovec piece = {.iov_base = buffer, .iov_len = count};
    return preadv2(descriptor, &piece, 1, position, RWF_NOWAIT);
#else
    (void)descriptor, (void)buffer, (void)count, (void)position;
    errno = EOPNOTSUPP;
    return -1;
#endif
}

#ifdef STATX_DIOALIGN
enum { direct_alignment = 4096 };

int cordwood_allows_direct(int descriptor) {
    struct statfs system;
    struct statx file;
    return fstatfs(descriptor, &system) == 0 &&
           (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC) &&
           statx(descriptor, "", AT_EMPTY_PATH, STATX_DIOALIGN, &file) == 0 &&
           (file.stx_mask & STATX_DIOALIGN) && file.stx_dio_offset_align > 0 &&
           file.stx_dio_offset_align <= direct_alignment;
}

int cordwood_set_direct(int descriptor, int is_direct) {
    return fcntl(descriptor, F_SETFL, O_NONBLOCK | (is_direct ? O_DIRECT : 0));
}

long cordwood_pread_direct(int descriptor, void *buffer, size_t count, int64_t position) {
    if (position < 0 || !cordwood_allows_direct(descriptor)) return -1;
    // The flag would affect all users of the descriptor, so the file is opened again.
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
    int direct = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    if (direct < 0) return -1;
    size_t skipped = (size_t)(position % direct_alignment);
    size_t size = (skipped + count) / direct_alignment * direct_alignment + direct_alignment;
    char *blocks = aligned_alloc(direct_alignment, size);
    long found = blocks ? pread(direct, blocks, size, position - (int64_t)skipped) : -1;
    close(direct);
    if (found >= 0) {
        size_t rest = (size_t)found > skipped ? (size_t)found - skipped : 0;
        found = (long)(rest < count ? rest : count);
        if (found > 0) memcpy(buffer, blocks + skipped, (size_t)found);
    }
    free(blocks);
    return found;
}
#else
int cordwood_allows_direct(int descriptor) {
    (void)descriptor;
    return 0;
}

int cordwood_set_direct(int descriptor, int is_direct) {
    (void)descriptor, (void)is_direct;
    return 0;
}

long cordwood_pread_direct(int descriptor, void *buffer, size_t count, int64_t position) {
    (void)descriptor, (void)buffer, (void)count, (void)position;
    return -1;
}
#endif

int64_t cordwood_inode_generation(int descriptor) {
#ifdef __linux__
    // FS_IOC_GETVERSION; its header is in conflict with those of some C libraries. The request names a
    // long, but file systems store an int.
    uint32_t generation[2] = {0, 0};
    if (ioctl(descriptor, _IOR('v', 1, long), generation) == 0) return generation[0];
#else
    (void)descriptor;
#endif
    return -1;
}

void cordwood_omit_access_time(int descriptor) {
#ifdef O_NOATIME
    // Only the file's owner may; others keep the access time.
    (void)fcntl(descriptor, F_SETFL, O_NONBLOCK | O_NOATIME);
#else
    (void)descriptor;
#endif
}

int cordwood_syncfs(int descriptor) {
#ifdef __linux__
    return syncfs(descriptor);
#else
    (void)descriptor;
    sync();
    return 0;
#endif
}

#ifdef __GLIBC__
size_t cordwood_resident_memory(void) {
    char text[128];
    int file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (file < 0) return 0;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    if (length <= 0) return 0;
    text[length] = 0;
    size_t resident, shared;
    if (sscanf(text, "%*u %zu %zu", &resident, &shared) != 2 || resident < shared) return 0;
    return (resident - shared) * (size_t)sysconf(_SC_PAGESIZE);
}

void cordwood_trim_heap(size_t unused_max) {
    struct mallinfo2 heap = mallinfo2();
    if (cordwood_resident_memory() > heap.uordblks + heap.hblkhd + unused_max) malloc_trim(0);
}

void cordwood_map_allocations(size_t size_min) {
    mallopt(M_MMAP_THRESHOLD, (int)size_min);
    mallopt(M_TRIM_THRESHOLD, 2 * (int)size_min);
}

void cordwood_share_heap(void) { mallopt(M_ARENA_MAX, 1); }
#else
size_t cordwood_resident_memory(void) { return 0; }

void cordwood_trim_heap(size_t unused_max) { (void)unused_max; }
void cordwood_map_allocations(size_t size_min) { (void)size_min; }
void cordwood_share_heap(void) {}
#endif
