// SPDX-License-Identifier: Apache-2.0

extension ErrorCode {
    /// Whether the same request can succeed later without changes.
    public var isRetryable: Bool {
        switch self {
        case .diskFull, .shuttingDown, .overloaded, .notLeader, .unreachable, .deadlineExceeded,
            .corruptBatch, .joinFailed:
            true
        default:
            false
        }
    }

    /// A short description of the error.
    public var summary: String {
        explanation.summary
    }

    /// The usual causes, for the reference; a single occurrence may have another cause.
    public var cause: String {
        explanation.cause
    }

    /// The actions for the usual causes, for the reference.
    public var remedy: String {
        explanation.remedy
    }

    private var explanation: (summary: String, cause: String, remedy: String) {
        switch self {
        case .invalidArgument:
            (
                "The request is invalid.",
                "A value is missing or out of range, or the current state does not allow the request.",
                "Correct the problem described in the message."
            )
        case .topicNotFound:
            (
                "The topic, or the subject or schema, does not exist.",
                "The name is misspelt, or the topic was deleted or never created.",
                "See `cordwood topic list`; create it with `cordwood topic create NAME`."
            )
        case .topicExists:
            (
                "The topic already exists.",
                "It was created before, perhaps by another program.",
                "Use it, choose another name, or delete it with `cordwood topic delete NAME`."
            )
        case .invalidTopicName:
            (
                "The topic name is invalid.",
                "Topic names have 1 to 249 characters of A-Z a-z 0-9 . _ - and are not . or .. Internal topics cannot be changed.",
                "Choose another name."
            )
        case .invalidPartitionCount:
            (
                "The partition count must be between 1 and 10000, and fit the servers' memory.",
                "The count is out of range, or the partitions exceed a server's memory.partitions.",
                "Choose fewer partitions, delete unused topics, or raise memory.limit."
            )
        case .partitionNotFound:
            (
                "The partition does not exist.",
                "Partitions are numbered from 0 to the partition count minus one.",
                "See `cordwood topic describe NAME`."
            )
        case .offsetOutOfRange:
            (
                "The offset is out of range.",
                "The records were deleted by retention, or have not been written yet.",
                "Read from an offset in the range given in the message, or from start or end."
            )
        case .batchTooLarge:
            (
                "A record or batch exceeds the size limit.",
                "Its encoded size exceeds the topic's max.message.bytes or the server's limit.",
                "Send smaller batches, or raise max.message.bytes of the topic."
            )
        case .invalidBatch:
            (
                "A batch does not follow the RecordBatch v2 format, or its topic refuses a record.",
                "The producer encoded the batch incorrectly, or a record lacks a key or has a timestamp out of range.",
                "Correct the problem described in the message. A compacted topic requires a key in each record."
            )
        case .corruptBatch:
            (
                "A batch was corrupted in transit.",
                "Its checksum does not match its contents: faulty memory, network or encoder.",
                "Resend the batch. If the error recurs, check the hardware between client and server."
            )
        case .unsupportedCompression:
            (
                "The compression codec is not supported.",
                "The codec is unknown, or its library is not installed on the server.",
                "Use another codec, or install the library named in the message."
            )
        case .invalidSetting:
            (
                "The value of a setting is invalid.",
                "The value has the wrong type or is out of range.",
                "Use one of the valid values given in the message; see docs/reference/settings.md."
            )
        case .unknownSetting:
            (
                "The setting is unknown.",
                "It is misspelt, or belongs to another version.",
                "Look up the name in docs/reference/settings.md."
            )
        case .outOfOrderSequence:
            (
                "An idempotent producer sent an out-of-order sequence number.",
                "An earlier batch was lost, or two producers share a producer id.",
                "The client library handles this error: it obtains a new producer id or fails."
            )
        case .invalidProducerEpoch:
            (
                "The producer was fenced by a newer instance.",
                "The producer's epoch is older than the current epoch of its producer id.",
                "Stop the old instance."
            )
        case .groupNotFound:
            (
                "The consumer group does not exist.",
                "The name is misspelt, or the group has neither members nor committed offsets.",
                "See `cordwood group list`."
            )
        case .groupNotEmpty:
            (
                "The consumer group has active members.",
                "Consumers in the group are still running.",
                "Stop the group's consumers, wait for their session timeout, and try again."
            )
        case .invalidGroup:
            (
                "The consumer group name is invalid.",
                "It is empty, or longer than the server allows.",
                "Choose another name."
            )
        case .memberNotFound:
            (
                "The member is unknown.",
                "The name is misspelt, the member was reaped, or its network coordinate is not known yet.",
                "See `cordwood members list`."
            )
        case .accessDenied:
            (
                "The access rules do not allow the request.",
                "No rule grants the caller this permission, or a rule denies it.",
                "Ask an administrator for the permission named in the message."
            )
        case .notAuthenticated:
            (
                "Authentication required.",
                "The client presented no valid certificate, password or token, or its certificate or token has expired.",
                "Give the client a certificate (--tls-cert), a user (--auth-user) or a token (cordwood login): see docs/guides/security.md."
            )
        case .memberFenced:
            (
                "The consumer is no longer a group member, or no longer owns the partition.",
                "Its session expired, or it did not release a revoked partition in time.",
                "Keep consuming to join again. The next owner resumes at the last committed offset."
            )
        case .instanceInUse:
            (
                "Another member of the group has this instance id.",
                "Two consumers share an instance id, or the previous one stopped without leaving.",
                "Give each consumer its own instance id, or wait until the previous session expires."
            )
        case .transactionNotFound:
            (
                "The transactional id does not exist, or belongs to another producer.",
                "The id is misspelt or has expired after kafka.transactions.id_retention.",
                "See `cordwood transaction list --all`. A producer has to initialize its transactions again."
            )
        case .invalidTransactionState:
            (
                "The request is invalid in the transaction's current state.",
                "The transaction has ended, its outcome is decided, or it does not include the partition.",
                "Abort the transaction in the producer and begin a new one. See `cordwood transaction describe`."
            )
        case .userNotFound:
            (
                "The user does not exist.",
                "The name is misspelt, or the user has no password for that mechanism.",
                "See `cordwood user list`."
            )
        case .diskFull:
            (
                "The disk is too full to accept records.",
                "Free space fell below disk.critical, or a write failed for lack of space.",
                "Free disk space, delete records or topics, or shorten retention; writes resume automatically. Reads continue, and so do groups while half of disk.reserve is free."
            )
        case .storageFailed:
            (
                "The log stopped accepting writes after a disk I/O error.",
                "A write or a sync returned an error. Unacknowledged records may be lost.",
                """
                Check the device (dmesg). One failed replica of three is rebuilt automatically; \
                otherwise restart the server, which verifies the log.
                """
            )
        case .dataLoss:
            (
                "Records are damaged or missing.",
                "Bytes on the disk changed, an object is missing in the bucket, or a mirror's source was replaced.",
                """
                Only copy of a partition: run `cordwood debug verify`, then `cordwood debug repair` \
                to accept the loss; a standalone server can be restored from a backup instead. \
                Replicated partition: do not repair or restore; it heals once another replica with \
                the records is reachable (docs/durability.md#damage).
                """
            )
        case .partitionReadOnly:
            (
                "The partition is read-only because it is damaged.",
                "Acknowledged records are missing or damaged; intact ranges remain readable.",
                """
                Only copy of a partition: run `cordwood debug verify`, then `cordwood debug repair` \
                to accept the loss. Replicated partition: do not repair or restore; it is \
                rebuilt if the other replicas have a majority (docs/durability.md#damage).
                """
            )
        case .dataDirectoryLocked:
            (
                "The data directory is in use by another server.",
                "The directory is locked, because two servers sharing it would corrupt it.",
                "Stop the other server or choose another directory with --data-dir."
            )
        case .dataDirectoryUnusable:
            (
                "The data directory cannot be used.",
                "It cannot be read or written, or contains unexpected files.",
                "Correct the problem described in the message: permissions, a stray file, a missing disk."
            )
        case .unsupportedFormat:
            (
                "A file was written by a newer version, or a mirror's source lacks a request.",
                "The server was downgraded, the directory copied from a newer one, or the source is too old.",
                "Run the newer version; for a mirror, upgrade its source."
            )
        case .shuttingDown:
            (
                "The server is shutting down or closing the connection.",
                "An operator stopped it, or the connection has reached limits.connection.age.",
                "Try again in a moment."
            )
        case .overloaded:
            (
                "The server is overloaded.",
                "Records arrive faster than the disk can write them, a limit was reached, or another change is in progress.",
                "Reduce the request rate and try again."
            )
        case .addressInUse:
            (
                "The listen address is already in use.",
                "Another program or Cordwood server is listening on it.",
                "Stop it or choose another address with --listen."
            )
        case .plaintextRefused:
            (
                "Without TLS the server listens on loopback addresses only.",
                "The address can be reached from other machines.",
                "Set tls.cert and tls.key, or accept the risk with --insecure-allow-plaintext."
            )
        case .internalError:
            (
                "An internal error occurred.",
                "Cordwood has a bug, or the system returned an unexpected error.",
                "Report it, and include the surrounding log lines."
            )
        case .notLeader:
            (
                "This server is not the partition's leader, or no leader is available.",
                "The leader has changed, or a majority of the replicas cannot be reached.",
                "Try again; an idempotent producer never stores a record twice."
            )
        case .gossipNotRunning:
            (
                "Gossip is not running on the server.",
                "Gossip is disabled, the server has left, or another member has the same name.",
                "Run `cordwood members list` to see the reason, then restart the server."
            )
        case .joinFailed:
            (
                "None of the addresses could be joined.",
                "No member is listening, the gossip keys differ, or the address belongs to a different cluster.",
                "Check the addresses, the gossip keys and cluster.name; the message lists each failure."
            )
        case .gossipNotEncrypted:
            (
                "Gossip is not encrypted, so there are no keys to change.",
                "The server was started without gossip.keys.file and gossip.keyring.",
                "Give every server a key and restart them: see docs/guides/members.md."
            )
        case .keysDiffer:
            (
                "The key operation failed on some members.",
                "A member has different keys, cannot write its keyring, or timed out.",
                "Repeat the operation until it succeeds on all members before you continue with the next step."
            )
        case .unknownKey:
            (
                "The configuration contains an unknown key.",
                "It is misspelt, belongs to another version, or is a setting of Kafka or Redpanda.",
                "Correct or remove the key; `cordwood config example` lists the keys of a server."
            )
        case .invalidValue:
            (
                "A configuration value is invalid.",
                "The value has the wrong type or is out of range.",
                "Use one of the valid values given in the message; see `cordwood config example`."
            )
        case .configurationUnreadable:
            (
                "The configuration file cannot be read.",
                "It is missing, unreadable or not YAML.",
                "Check the path, and the syntax at the line given in the message."
            )
        case .certificateUnusable:
            (
                "The TLS files cannot be used.",
                "A file is missing, unreadable or not in PEM format, or the key does not match the certificate.",
                "Correct the file named in the message; see docs/guides/security.md."
            )
        case .unreachable:
            (
                "The server is unreachable.",
                "The server is not running, the address is wrong, a firewall blocks the connection, or the server cannot reach another server or a mirror's source.",
                "Start a server with `cordwood dev`, or specify its address with --server."
            )
        case .deadlineExceeded:
            (
                "The request timed out.",
                "The server or the network is slow. The request may still have taken effect.",
                "Try again, or allow more time with --timeout."
            )
        case .cancelled:
            (
                "The call was cancelled.",
                "The application or the user cancelled it.",
                "No action is needed if the cancellation was intended."
            )
        case .closed:
            (
                "The client, producer or consumer was used after it was closed.",
                "A reference to it outlived its scope.",
                "Use it inside its scope."
            )
        case .unexpectedAnswer:
            (
                "The server sent an unexpected response.",
                "The client and server versions differ, or another service is listening at the address.",
                "Check the address and the versions."
            )
        case .inputUnreadable:
            (
                "The input cannot be read.",
                "The file is missing or unreadable, or a line does not follow the format.",
                "Check the path and the format."
            )
        case .outputFailed:
            (
                "The output cannot be written.",
                "The destination is full or closed, or the output format cannot represent a record.",
                "Check the destination, or choose another format."
            )
        case .invalidUsage:
            (
                "The command line is invalid.",
                "A command or an option is misspelt or missing, or a value has the wrong type.",
                "See `cordwood COMMAND --help` for usage and examples."
            )
        case .notConfirmed:
            (
                "A destructive command was not confirmed.",
                "The command prompts for confirmation on a terminal, and otherwise requires --yes.",
                "Pass --yes to confirm, and any further option that the error names."
            )
        }
    }
}
