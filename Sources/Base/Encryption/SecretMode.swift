// SPDX-License-Identifier: Apache-2.0

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// The permissions of files with secrets.
public enum SecretMode {
    /// Says how to keep other users from reading a file; `chmod` fails on a read-only mount.
    public static func remedy(for path: String) -> String {
        var volume = statvfs()
        guard statvfs(path, &volume) == 0, volume.f_flag & UInt(ST_RDONLY) != 0 else {
            return "chmod o= \(path)"
        }
        return """
            The file is mounted read-only. In Kubernetes, set defaultMode: 0440 on its volume and \
            fsGroup on the pod. Elsewhere, give the source of the mount mode 0440 and the server's group.
            """
    }
}
