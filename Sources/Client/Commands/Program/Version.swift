// SPDX-License-Identifier: Apache-2.0

internal import Conventions
internal import Glibc

/// The version of this program.
public enum Version {
    /// The version number.
    public static let number = Release.number
    /// The supported gRPC packages.
    static let protocols = ["cordwood.v1", "log.v1"]
    /// The highest feature level of clusters that this program supports.
    static let featureLevel = Release.featureLevel

    /// The commit that this program was built from, or `nil` if its build recorded none.
    ///
    /// The linker adds the text, so that a new commit compiles no module; see `scripts/commit.sh`.
    static var commit: String? {
        // That script defines the symbol as a constant C string, with its terminating zero.
        guard let symbol = dlsym(nil, "cordwood_commit") else { return nil }
        return String(cString: symbol.assumingMemoryBound(to: CChar.self))
    }
}
