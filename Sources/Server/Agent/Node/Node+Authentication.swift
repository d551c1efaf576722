// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Issuers
internal import KafkaService
internal import Logging

/// The authentication of a node's clients.
extension Node {
    /// The logins of the gRPC and admin ports, which check passwords as SASL PLAIN does.
    static func passwordLogin(of broker: Broker) -> PasswordLogin {
        let passwords = PasswordCheck()
        return PasswordLogin(broker: GuardedBroker(broker)) {
            await passwords.isPassword($0, of: $1, in: broker)
        }
    }

    /// Has all ports accept the tokens of the configured issuers; `nil` if there are none.
    static func trustIssuers(
        of settings: Settings, at broker: Broker, logger: Logger
    ) -> TrustedIssuers? {
        guard !settings.tokens.issuers.isEmpty else { return nil }
        for warning in settings.tokens.prefixWarnings {
            logger.warning("two issuers share names", metadata: ["problem": "\(warning)"])
        }
        let issuers = TrustedIssuers(settings.tokens.issuers, logger: logger)
        GuardedBroker(broker).acceptTokens(of: issuers)
        return issuers
    }

    /// Publishes which ports require authentication, and warns of those that are weaker.
    static func publishClientPorts(of settings: Settings, to broker: Broker, logger: Logger) {
        let ports = settings.clientPorts
        GuardedBroker(broker).setClientPorts(ports)
        let weaker = ServerReport.ClientPort.weaker(in: ports, than: ports)
        guard !weaker.isEmpty else { return }
        logger.warning(
            "a client port accepts unauthenticated clients while another requires authentication",
            metadata: [
                "port": "\(weaker.joined(separator: ", "))",
                "hint": "\(ServerReport.ClientPort.remedy)",
            ])
    }
}
