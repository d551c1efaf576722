// SPDX-License-Identifier: Apache-2.0
//
// Delays or hangs the writes and syncs of a process below a directory; for LD_PRELOAD.
//
// The file that DISK_FAULT names is read at each call: "WRITE SYNC DIRECTORY", with the delays in
// milliseconds, or -1 to hang. A call that waits follows changes of the file, and ends without it.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum kind { WRITE, SYNC };

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static int is_below(int descriptor, const char *directory) {
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, path, sizeof path - 1) < 0) return 0;
    size_t length = strlen(directory);
    return strncmp(path, directory, length) == 0 && (path[length] == '/' || path[length] == 0);
}

// The present delay of a call in milliseconds; negative while it hangs.
static long delay_of(enum kind kind, int descriptor) {
    const char *path = getenv("DISK_FAULT");
    FILE *file = path ? fopen(path, "re") : NULL;
    if (!file) return 0;
    long delays[2];
    char directory[PATH_MAX];
    int count = fscanf(file, "%ld %ld %4095[^\n]", &delays[WRITE], &delays[SYNC], directory);
    fclose(file);
    if (count != 3) abort();
    return is_below(descriptor, directory) ? delays[kind] : 0;
}

static void hold(enum kind kind, int descriptor) {
    int saved = errno;
    long start = now(), delay;
    while ((delay = delay_of(kind, descriptor)) < 0 || now() - start < delay) usleep(20000);
    errno = saved;
}

#define HELD(kind, type, name, parameters, arguments)                 \
    type name parameters {                                            \
        hold(kind, descriptor);                                       \
        return ((type(*) parameters)dlsym(RTLD_NEXT, #name))arguments; \
    }

HELD(WRITE, ssize_t, pwritev, (int descriptor, const struct iovec *pieces, int count, off_t offset),
     (descriptor, pieces, count, offset))
HELD(WRITE, int, ftruncate, (int descriptor, off_t length), (descriptor, length))
HELD(SYNC, int, fdatasync, (int descriptor), (descriptor))
HELD(SYNC, int, fsync, (int descriptor), (descriptor))
HELD(SYNC, int, syncfs, (int descriptor), (descriptor))
