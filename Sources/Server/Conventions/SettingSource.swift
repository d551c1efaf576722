// SPDX-License-Identifier: Apache-2.0

/// The source of a setting's value.
public enum SettingSource: Sendable, Equatable, CustomStringConvertible {
    case defaults
    case file(path: String, line: Int?)
    case environment(variable: String)
    case flag

    /// A few words for people, such as `cordwood.yaml:3`.
    public var description: String {
        switch self {
        case .defaults: "default"
        case .file(let path, let line?): "\(path):\(line)"
        case .file(let path, nil): path
        case .environment(let variable): "environment \(variable)"
        case .flag: "flag"
        }
    }
}
