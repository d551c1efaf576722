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
            residentBytes: residentBytes,
            processorSeconds: usage.ru_utime.seconds + usage.ru_stime.seconds,
            openFiles: openFileCount, openFilesMax: UInt64(limit.rlim_cur))
    }

    private static var residentBytes: UInt64 {
        let file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return 0 }
        defer { close(file) }
        var text = [UInt8](repeating: 0, count: 128)
        let size = read(file, &text, text.count)
        guard size > 0 else { return 0 }
        // Pages: all, resident, shared, …
        let fields = text[..<size].split(separator: UInt8(ascii: " "))
        guard fields.count > 1, let pages = UInt64(String(decoding: fields[1], as: UTF8.self))
        else { return 0 }
        return pages * UInt64(sysconf(Int32(_SC_PAGESIZE)))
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
