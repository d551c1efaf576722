// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI
internal import Records

/// `cordwood remote adopt`.
struct RemoteAdoptCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "adopt", abstract: "Make this cluster the only user of its objects.",
        usage: "cordwood remote adopt [--yes] [--accept-loss] [options]",
        discussion: examples(
            "cordwood remote adopt", "cordwood remote adopt --yes",
            """
            Ends a dispute with another cluster, so that uploads resume. Otherwise, after a restore, \
            lets this cluster delete the restore points and unused objects of the clusters that it was \
            restored from. The command first watches the other clusters for three of their \
            remote.point.interval, and refuses if one still writes restore points. Nothing is deleted \
            before this cluster has made remote.points more points.
            """))

    @OptionGroup var consent: ConsentOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let (cluster, plan) = try await connection.withClient(in: session) { client in
            let cluster = try await RemoteVerbs.status(client).cluster
            return (cluster, try await consent.carryOut(.adopt, "adopt", with: client, session))
        }
        guard output.format == .table else {
            let fields: [JSON.Member] = [
                .init("cluster", .string(cluster)), .init("adopted", .bool(plan.isChange)),
                .init("losses", plan.lossesJSON),
            ]
            return try await session.output.write(JSON.object(fields).text + "\n")
        }
        session.console.say(
            plan.isChange
                ? "adopted" : "nothing to adopt: this cluster is the only user of its objects")
    }
}

/// `cordwood remote release`.
struct RemoteReleaseCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "release", abstract: "Stop keeping objects for a cluster that is gone.",
        usage: "cordwood remote release CLUSTER [--yes] [--accept-loss] [options]",
        discussion: examples(
            "cordwood remote release drill --yes",
            "cordwood remote release 5f0c9a7e31d24b68a1c3e07d9b46f281 --yes --accept-loss",
            """
            A cluster deletes no objects while it has heirs: clusters that were restored from it. \
            After a drill, stop it, and send this to the original cluster. The command refuses while \
            the heir still writes restore points. The heir's folder is deleted later, unless it has \
            records of its own. With --accept-loss it is deleted in any case, and so is the folder of \
            a cluster that is no heir.
            """))

    @Argument(help: "The id of the cluster, or its name if that is unique.")
    var cluster: String

    @OptionGroup var consent: ConsentOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let id = try await connection.withClient(in: session) { client in
            let id = try await RemoteVerbs.clusterID(cluster, client)
            _ = try await consent.carryOut(.release(id), "release", with: client, session)
            return id
        }
        guard output.format != .table else { return session.console.say("released \(id)") }
        try await session.output.write(JSON.object([.init("released", .string(id))]).text + "\n")
    }
}

/// `cordwood remote replace`.
struct RemoteReplaceCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "replace", abstract: "Go on with an empty bucket in place of a lost one.",
        usage: "cordwood remote replace [--yes] [--accept-loss] [options]",
        discussion: examples(
            "cordwood remote replace", "cordwood remote replace --yes --accept-loss",
            """
            First restart all servers with the new remote.bucket or remote.prefix. The records on the \
            disks are uploaded again. Those that were evicted are lost: the command lists them, and \
            trims their partitions.
            """))

    @OptionGroup var consent: ConsentOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let plan = try await connection.withClient(in: session) { client in
            let plan = try await consent.carryOut(.replace, "replace", with: client, session)
            for loss in plan.losses {
                _ = try await client.deleteRecords(
                    loss.topic, partition: Int(loss.partition), before: Offset(loss.endOffset))
            }
            return plan
        }
        guard output.format == .table else {
            return try await session.output.write(plan.json(as: "replaced").text + "\n")
        }
        session.console.say(
            plan.isChange
                ? "replaced" : "nothing to replace: the cluster uses the configured bucket"
        )
    }
}

/// `cordwood remote abandon`.
struct RemoteAbandonCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "abandon", abstract: "Go on without the bucket, which is lost.",
        usage: "cordwood remote abandon [--yes] [--accept-loss] [options]",
        discussion: examples(
            "cordwood remote abandon", "cordwood remote abandon --yes --accept-loss",
            """
            All topics stop tiering, and keep the records on the disks. Those that were evicted are \
            lost, and the command lists them. It refuses while a server reaches the bucket. Remove the \
            remote.* settings of all servers before or after it.
            """))

    @OptionGroup var consent: ConsentOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let plan = try await connection.withClient(in: session) { client in
            try await consent.carryOut(.abandon, "abandon", with: client, session)
        }
        guard output.format == .table else {
            return try await session.output.write(plan.json(as: "abandoned").text + "\n")
        }
        session.console.say(
            plan.isChange ? "abandoned" : "nothing to abandon: the cluster has no bucket")
    }
}
