// SPDX-License-Identifier: Apache-2.0

/// The paths that a server uses unless its settings name others.
public enum DefaultPaths {
    /// The default of `data_dir`.
    public static let dataDirectory = "/var/lib/cordwood"
}
