// SPDX-License-Identifier: Apache-2.0

// Calls that Swift's Glibc module lacks.

#ifndef CORDWOOD_SYSTEM_CALLS_H
#define CORDWOOD_SYSTEM_CALLS_H

#include <stddef.h>
#include <stdint.h>

// Reads like pread, but only from the page cache: returns -1 with EAGAIN if it would block, and
// with EOPNOTSUPP if that is not supported.
long cordwood_pread_cached(int descriptor, void *buffer, size_t count, int64_t position);

// Reads like pread, but from the device (O_DIRECT). Returns -1 unless the file is on ext4 or XFS and
// the kernel confirms that it would not fall back to the page cache.
long cordwood_pread_direct(int descriptor, void *buffer, size_t count, int64_t position);

// Whether a file is on ext4 or XFS, and the kernel confirms that O_DIRECT takes blocks of 4 KiB.
int cordwood_allows_direct(int descriptor);

// Makes reads and writes of a descriptor bypass the page cache, or use it again; returns like fcntl.
int cordwood_set_direct(int descriptor, int is_direct);

// Has reads of a descriptor leave the file's access time as it is, where that is permitted.
void cordwood_omit_access_time(int descriptor);

// The generation of an open file's inode, which has 32 bits; -1 if the file system does not report it.
int64_t cordwood_inode_generation(int descriptor);

// Writes all data of the file system that contains an open file, and waits for completion.
int cordwood_syncfs(int descriptor);

// The process's resident memory without mapped files, in bytes; 0 if it is unknown.
size_t cordwood_resident_memory(void);

// Returns free memory of the heap to the system if more than `unused_max` bytes of it are resident.
void cordwood_trim_heap(size_t unused_max);

// Maps allocations from this size on by themselves, so that freeing returns them to the system.
void cordwood_map_allocations(size_t size_min);

// Gives further threads no arena of their own, so that each can reuse what the others have freed.
void cordwood_share_heap(void);

#endif
