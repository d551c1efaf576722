// SPDX-License-Identifier: Apache-2.0
//
// Counts the allocations of a process in the first 8 bytes of the file ALLOCATIONS_FILE; for LD_PRELOAD.
//
// Unoptimized Swift calls malloc for each step of a loop. So if Swift's runtime is a shared library, only
// its allocations count: objects, arrays, closures and raw memory.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

extern void *__libc_malloc(size_t size);

static const char *const allocators[] = {"swift_allocObject", "swift_slowAlloc"};
enum { ALLOCATOR_COUNT = sizeof allocators / sizeof *allocators };

static struct {
    uintptr_t start, size;
} callers[ALLOCATOR_COUNT];
static _Atomic uint64_t *count;

__attribute__((constructor)) static void begin(void) {
    for (int number = 0; number < ALLOCATOR_COUNT; number++) {
        void *function = dlsym(RTLD_DEFAULT, allocators[number]);
        Dl_info info;
        ElfW(Sym) *symbol = NULL;
        if (function && !dladdr1(function, &info, (void **)&symbol, RTLD_DL_SYMENT)) abort();
        callers[number].start = (uintptr_t)function;
        callers[number].size = symbol ? symbol->st_size : UINTPTR_MAX;
    }
    const char *path = getenv("ALLOCATIONS_FILE");
    int file = path ? open(path, O_RDWR) : -1;
    void *memory = mmap(NULL, sizeof *count, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) abort();
    close(file);
    count = memory;
}

void *malloc(size_t size) {
    uintptr_t caller = (uintptr_t)__builtin_return_address(0);
    for (int number = 0; count && number < ALLOCATOR_COUNT; number++) {
        if (caller - callers[number].start < callers[number].size) {
            atomic_fetch_add_explicit(count, 1, memory_order_relaxed);
            break;
        }
    }
    return __libc_malloc(size);
}
