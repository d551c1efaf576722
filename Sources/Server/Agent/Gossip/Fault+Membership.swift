// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Membership
internal import SerfCore

extension Fault {
    /// The fault for an error of a gossip call.
    init(_ error: MembershipError) {
        if case .noKeyring? = error.cause as? SerfError {
            self.init(.gossipNotEncrypted, "gossip is not encrypted")
            return
        }
        let code: ErrorCode =
            switch error.code {
            case .unknownMember: .memberNotFound
            case .joinFailed, .unreachableAddress, .unknownHost: .joinFailed
            case .timedOut: .deadlineExceeded
            case .closed, .nameConflict, .socketFailed: .gossipNotRunning
            case .keyringFile: .storageFailed
            case .refused:
                if case .tooMany? = error.cause as? SerfError {
                    .overloaded
                } else {
                    .invalidArgument
                }
            default: .invalidArgument
            }
        let hint: String? =
            switch code {
            case .memberNotFound: "See `cordwood members list`."
            case .joinFailed: "Check the addresses, the gossip keys and cluster.name."
            default: nil
            }
        self.init(code, error.message, hint: hint)
    }

    /// The fault for an error at the start of gossip.
    init(_ error: MembershipError, startingOn settings: SerfNodeSettings) {
        switch error.code {
        case .bindFailed:
            let address = ListenAddress(host: settings.bindHost, port: Int(settings.bindPort))
            self = Listener.fault(error.cause, listeningOn: address, flag: "--gossip")
        case .unreachableAddress:
            self.init(
                .invalidValue, error.message,
                hint: """
                    Set gossip.bind to a routable address, or gossip.advertise to an address that \
                    the other servers can reach.
                    """)
        case .unknownHost:
            self.init(
                .invalidValue, "gossip.advertise: \(error.message)",
                hint: "Use an IP address, or a host name that this machine can resolve.")
        case .keyringFile: self.init(.invalidValue, "gossip.keyring: \(error.message)")
        case .tooLarge:
            self.init(
                .invalidValue, error.message,
                hint: "Shorten cluster.name, listen.grpc.advertise or listen.kafka.advertise.")
        default: self.init(.invalidValue, "gossip: \(error.message)")
        }
    }

    /// Runs a gossip call, and throws its error as a fault.
    static func translating<Value>(
        _ body: () async throws(MembershipError) -> Value
    ) async throws(Fault) -> Value {
        do throws(MembershipError) {
            return try await body()
        } catch {
            throw Fault(error)
        }
    }
}
