// SPDX-License-Identifier: Apache-2.0

// Functions that all sockets of a server share, regardless of protocol.
//
//     listener ──accept──▶ AcceptPause ──▶ the listener's own handlers
//
// `AcceptPause` stops accepting while the system has no descriptors left; an extension of
// `SocketAddress` adds IPv6 zones, which NIO's descriptions omit. `AddressBlock` is the client that
// limits count for. `StallWatch` closes a connection that holds memory without reading.
