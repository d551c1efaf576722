// SPDX-License-Identifier: Apache-2.0

internal import ObjectStore

extension SettingsTable {
    /// Settings for object storage.
    static let remote = remoteLocation + remoteCredentials + remoteEncryption + remoteUse

    private static let remoteLocation: [SettingDefinition] = [
        .text(
            "remote.bucket", \.remoteValues.bucket.bucket,
            range: "3 to 63 letters, digits, dots, hyphens and underscores, or empty",
            about: """
                S3 bucket for the old records of topics with remote.storage.enable, and for \
                restore points. It must exist. If empty, object storage is off.
                """,
            isValid: { $0.isEmpty || 3...63 ~= $0.count && isWord($0, besides: ".-_") }
        ).shared,
        .text(
            "remote.prefix", \.remoteValues.bucket.prefix,
            range: "folders of letters, digits, dots, hyphens, underscores and =, or empty",
            about: "Folder in the bucket for all objects. Each cluster has a folder below it.",
            isValid: { text in
                text.count <= 512 && isWord(text, besides: ".-_=/")
                    && !text.split(separator: "/").contains { $0 == "." || $0 == ".." }
            }
        ).shared,
        .text(
            "remote.endpoint", \.remoteValues.bucket.endpoint,
            range: "http://host:port or https://host:port, without a path, or empty",
            about: """
                URL of the store. If empty, Amazon S3 in remote.region is used. Plain HTTP beyond \
                loopback requires insecure_allow_plaintext.
                """,
            isValid: { $0.isEmpty || ["", "/"].contains(url($0)?.path) }),
        .text(
            "remote.region", \.remoteValues.bucket.region, range: "letters, digits and hyphens",
            about: "Region of the bucket. Requests are signed for it, also at other stores.",
            isValid: { 1...63 ~= $0.count && isWord($0, besides: "-_") }),
        SettingDefinition(
            "remote.path_style", \.remoteValues.bucket.pathStyle, range: "true, false or auto",
            about: """
                Whether requests name the bucket in the path instead of the host name. With auto, \
                they do if remote.endpoint is set or the bucket's name has a dot.
                """,
            render: { $0.map { "\($0)" } ?? "auto" },
            parse: {
                $0.lowercased() == "auto" ? .some(nil) : SettingText.flag($0).map(Optional.some)
            }),
        .path(
            "remote.ca", \.remoteValues.bucket.ca, isOptional: true,
            about: """
                CA certificates in PEM format, used to verify the store and the endpoint of the \
                credentials. If empty, the system trust store is used.
                """),
    ]

    private static let remoteCredentials: [SettingDefinition] = [
        .choice(
            "remote.credentials", \.remoteValues.bucket.credentials,
            about: """
                Source of the credentials; no other is tried. file reads remote.credentials_file. \
                environment reads AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN. \
                web-identity exchanges a token for a role, as with service accounts on EKS. \
                container asks the agent of ECS or EKS Pod Identity. instance asks the metadata \
                service of EC2 (IMDSv2).
                """),
        .path(
            "remote.credentials_file", \.remoteValues.bucket.credentialsFile, isOptional: true,
            about: """
                For the source file: an AWS credentials file with a default profile, or lines that \
                set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. It must be readable only by the \
                server's user and group, and is read again every 10 s. For web-identity and \
                container: the file with the token, in place of AWS_WEB_IDENTITY_TOKEN_FILE or \
                AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE.
                """),
        .text(
            "remote.credentials_endpoint", \.remoteValues.bucket.credentialsEndpoint,
            range: "http://host:port or https://host:port, with an optional path, or empty",
            about: """
                URL that issues credentials. If empty, web-identity uses Amazon's STS in \
                remote.region, container uses AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or \
                AWS_CONTAINER_CREDENTIALS_FULL_URI, and instance uses the address of EC2's \
                metadata service.
                """,
            isValid: { $0.isEmpty || url($0) != nil }),
        .text(
            "remote.role", \.remoteValues.bucket.role, range: "the ARN of a role, or empty",
            about: "Role that web-identity assumes. If empty, AWS_ROLE_ARN is used.",
            isValid: { $0.isEmpty || $0.hasPrefix("arn:") }),
    ]

    private static let remoteEncryption: [SettingDefinition] = [
        .choice(
            "remote.encryption", \.remoteValues.bucket.encryption,
            about: """
                Server-side encryption of new objects. default asks for none, so the bucket's \
                default applies. AES256 uses the store's own keys; aws:kms and aws:kms:dsse use a \
                KMS key. An upload fails unless the store confirms the encryption.
                """
        ).shared,
        .text(
            "remote.encryption_key", \.remoteValues.bucket.encryptionKey,
            range: "the id, alias or ARN of a KMS key, or empty",
            about: """
                KMS key for aws:kms and aws:kms:dsse. If empty, the store's default key is used. \
                Earlier objects keep their keys, which must stay enabled.
                """,
            isValid: { $0.count <= 2048 && isWord($0, besides: ".-_:/") }
        ).shared,
    ]

    private static let cacheSizes = (16 << 20)...(1 << 40)

    private static let remoteUse: [SettingDefinition] = [
        .size(
            "remote.upload.rate", \.remoteValues.bucket.uploadRate, in: (64 << 10)...(1 << 40),
            about: "Maximum bytes per second of all uploads of this server."),
        SettingDefinition(
            "remote.cache", \.remoteValues.cache, range: "size, 16MiB to 1TiB, or auto",
            about: """
                Memory for records and manifests that are read from the bucket. With auto, it is \
                1/16 of memory.limit, and at most 256MiB.
                """,
            render: { $0.map(SettingText.text(bytes:)) ?? "auto" },
            parse: { text in
                guard text.lowercased() != "auto" else { return .some(nil) }
                return SettingText.bytes(text).flatMap { cacheSizes.contains($0) ? .some($0) : nil }
            }),
        .duration(
            "remote.point.interval", \.remoteValues.pointInterval,
            in: .seconds(1) ... .seconds(7 * 86_400),
            about: """
                Time between restore points. A restore loses the records of up to this time, plus \
                the time that a point takes.
                """
        ).shared,
        .count(
            "remote.points", \.remoteValues.pointsKept, in: 1...100_000,
            about: """
                Number of restore points to keep. Deleted records stay in the bucket until no \
                point needs them.
                """
        ).shared,
        .count(
            "remote.sweep.points", \.remoteValues.sweepPoints, in: 1...10_000,
            about: """
                Number of restore points from one sweep to the next. A sweep looks for missing \
                objects, and deletes the objects that no point needs.
                """),
    ]

    /// Parses a URL in ASCII whose scheme is in lower case.
    private static func url(_ text: String) -> TelemetrySettings.Endpoint? {
        guard text.hasPrefix("http://") || text.hasPrefix("https://"), text.allSatisfy(\.isASCII)
        else { return nil }
        return TelemetrySettings.Endpoint(text)
    }

    private static func isWord(_ text: String, besides others: String) -> Bool {
        text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || others.contains($0)) }
    }
}
