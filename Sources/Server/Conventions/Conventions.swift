// SPDX-License-Identifier: Apache-2.0

// The conventions that a server and the command line share, without any part of the server.
//
//     Agent ─────▶ Conventions ◀───── Commands
//
// `SettingsFile` reads the YAML of `cordwood.yaml` and `client.yaml`, and `SettingsTree` that of
// `cordwood apply`. `SettingText` parses sizes and durations, and `ListenAddress` addresses.
// `LocalSocket` is the administrator's socket in a data directory.
