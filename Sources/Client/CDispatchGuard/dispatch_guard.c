// SPDX-License-Identifier: Apache-2.0

// Swift's tasks run on the threads of Dispatch. Once a second, if a task waits for a thread, Dispatch
// reads /proc/TID/stat to count the threads that are not blocked. It traps if it cannot open that file,
// but goes on if it cannot read it. The `open` below turns the first failure into the second.

#ifdef __linux__

#define _GNU_SOURCE
#include "cdispatchguard.h"

#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

// Above the largest descriptor that Linux allows, so that `read` and `close` fail with EBADF.
static const int unreadable = INT_MAX;

// Whether a call has the flags of Dispatch and a path of the form /proc/TID/stat.
static bool is_thread_check(const char *path, int flags) {
    static const char prefix[] = "/proc/";
    if (flags != (O_RDONLY | O_NONBLOCK) || strncmp(path, prefix, strlen(prefix)) != 0) return false;
    const char *thread = path + strlen(prefix);
    size_t digits = strspn(thread, "0123456789");
    return digits > 0 && strcmp(thread + digits, "/stat") == 0;
}

// Named by a label, since <fcntl.h> may define `open` itself, or rename it.
int cordwood_open(const char *path, int flags, ...) __asm__("open");

int cordwood_open(const char *path, int flags, ...) {
    mode_t mode = 0;
    if ((flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE) {
        va_list arguments;
        va_start(arguments, flags);
        mode = va_arg(arguments, mode_t);
        va_end(arguments);
    }
    int descriptor = openat(AT_FDCWD, path, flags, mode);
    return descriptor < 0 && is_thread_check(path, flags) ? unreadable : descriptor;
}

#endif
