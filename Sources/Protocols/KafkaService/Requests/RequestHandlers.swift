// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
public import BrokerRuntime
internal import Faults
internal import KafkaProtocol
public import Logging
internal import Meters
internal import TransactionCore

/// The handlers of requests: one asynchronous function per kind, in a file of its name.
///
/// Produce, fetch and offset commits are too frequent for this, and use callbacks: see ``ProduceCall``
/// and ``FetchCall``.
///
/// Handlers never throw: each requested row is answered, with an error code if it failed.
///
/// They reach topics, groups and the cluster through the request's ``RequestContext/scope``, which
/// asks for the rights that Kafka's documentation names.
public struct RequestHandlers: Sendable {
    /// The server and its cluster, as every client may know them.
    let broker: GuardedBroker
    private(set) var settings: KafkaSettings
    let logger: Logger
    let refusals: RefusalLog
    private let credentials: any CredentialStore
    let passwords = PasswordCheck()
    let requests: RequestWatch
    let readBuffers: ReadBufferPool
    let sharedReads: SharedReads
    /// The times that answers to producers take.
    let produceAnswers: DurationMeter

    /// Creates handlers for a broker.
    ///
    /// - Parameter credentials: The users with a password; `nil` for those of the cluster.
    public init(
        broker: Broker, settings: KafkaSettings, logger: Logger,
        credentials: (any CredentialStore)? = nil
    ) {
        self.broker = GuardedBroker(broker)
        self.settings = settings
        self.logger = logger
        self.credentials = credentials ?? broker
        refusals = RefusalLog(logger)
        requests = broker.requests
        readBuffers = ReadBufferPool(in: broker.memory.responses)
        sharedReads = SharedReads(in: broker.memory.responses)
        produceAnswers = broker.meters.stages.answer
    }

    /// The same handlers with new settings.
    func with(_ settings: KafkaSettings) -> Self {
        var copy = self
        copy.settings = settings
        return copy
    }

    /// Returns the key that a client's password is checked with; `nil` if the user has none.
    func credential(of user: String, _ mechanism: ScramMechanism) -> ScramCredential? {
        credentials.credential(of: user, mechanism)
    }

    /// Returns the key that a client's password is checked with, or one that no password fits.
    func credentialOrDecoy(of user: String, _ mechanism: ScramMechanism) -> ScramCredential {
        credentials.credentialOrDecoy(of: user, mechanism)
    }

    /// Returns all users with a password, for an operation on the cluster.
    func credentials(
        for operation: Operation, in context: RequestContext
    ) throws(Refusal) -> any CredentialStore {
        _ = try context.clusterBroker(for: operation)
        return credentials
    }

    /// Logs that a row of a request was refused.
    func note(_ refusal: Refusal, of location: String, _ context: RequestContext) {
        broker.requests.countError(refusal.fault.text, in: context.scope.request, .kafka)
        refusals.note(
            Fault(refusal.fault, refusal.message), of: location,
            by: RefusalLog.Client(id: context.clientID, context.scope.caller))
    }
}

/// The context of a request: its version, its client, and the scope that it has.
struct RequestContext: Sendable {
    /// The version of the request, and so of its response.
    var apiVersion: Int16
    /// The client id from the request's header.
    var clientID: String?
    /// The way to topics, groups and the cluster.
    var scope: RequestScope
    /// The address that the client is told for this node.
    var advertised: KafkaSettings.Address
    /// Whether nobody on the network can read the request.
    var isPrivate = false
    /// The connection that the request came on.
    var connection = ClientConnection(id: 0, acceptTime: .min)

    /// The address that the client connected from.
    var clientHost: String { scope.caller.host }

    /// Returns the coordinator for an operation on a group; `nil` if the client lacks the right.
    func groups(for operation: Operation, on id: String) -> GroupCoordinator? {
        do throws(Fault) {
            return try scope.groups(for: operation, on: id)
        } catch {
            // The scope has logged it, and the response has a code for it.
            return nil
        }
    }

    /// Returns the broker for an operation on the cluster; `nil` if the client lacks the right.
    func broker(for operation: Operation) -> Broker? {
        do throws(Refusal) {
            return try clusterBroker(for: operation)
        } catch {
            return nil
        }
    }

    /// Returns the broker for an operation on the cluster; throws the error of a client without the
    /// right.
    func clusterBroker(for operation: Operation) throws(Refusal) -> Broker {
        do throws(Fault) {
            return try scope.broker(for: operation)
        } catch {
            var refusal = Refusal(error)
            refusal.code = .clusterAuthorizationFailed
            throw refusal
        }
    }
}
