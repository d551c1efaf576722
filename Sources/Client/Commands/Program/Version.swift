// SPDX-License-Identifier: Apache-2.0

internal import Conventions

/// The version of this program.
public enum Version {
    /// The version number.
    public static let number = Release.number
    /// The supported gRPC packages.
    static let protocols = ["cordwood.v1", "log.v1"]
}
