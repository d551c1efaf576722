// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// The memory, processor time and files that the process uses.
public struct ProcessStats: Sendable {
    /// The memory in use, in bytes.
    public var residentBytes: UInt64
    /// The processor time used, in seconds.
    public var processorSeconds: Double
    public var openFiles: Int
    /// The limit of open files.
    public var openFilesMax: UInt64

    /// The present figures; those that the system does not tell are 0.
    public static var now: ProcessStats {
        var usage = rusage()
        // Cannot fail for the own process.
        getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &usage)
        var limit = rlimit()
        getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
        return ProcessStats(
            residentBytes: resident?.all ?? 0,
            processorSeconds: usage.ru_utime.seconds + usage.ru_stime.seconds,
            openFiles: openFileCount, openFilesMax: UInt64(limit.rlim_cur))
    }

    /// The resident bytes without mapped files, whose pages the kernel can drop; 0 if unknown.
    package static var anonymousBytes: Int {
        resident.map { Int(clamping: $0.all - min($0.all, $0.files)) } ?? 0
    }

    private static var resident: (all: UInt64, files: UInt64)? {
        let file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var text = [UInt8](repeating: 0, count: 128)
        let size = read(file, &text, text.count)
        guard size > 0 else { return nil }
        // Pages: all, resident, shared, …
        let pages = text[..<size].split(separator: UInt8(ascii: " ")).prefix(3)
            .compactMap { UInt64(String(decoding: $0, as: UTF8.self)) }
        guard pages.count == 3 else { return nil }
        let pageSize = UInt64(sysconf(Int32(_SC_PAGESIZE)))
        return (pages[1] * pageSize, pages[2] * pageSize)
    }

    private static var openFileCount: Int {
        guard let folder = opendir("/proc/self/fd") else { return 0 }
        defer { closedir(folder) }
        var count = 0
        while readdir(folder) != nil { count += 1 }
        // Without `.`, `..` and the folder itself.
        return max(0, count - 3)
    }
}

extension timeval {
    fileprivate var seconds: Double { Double(tv_sec) + Double(tv_usec) / 1e6 }
}
