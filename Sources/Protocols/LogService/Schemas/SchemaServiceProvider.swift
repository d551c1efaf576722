// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import ClusterCore
internal import GRPCCore
internal import LogAPI
internal import Records
internal import Registry
internal import Schemas
internal import SwiftProtobuf

/// cordwood.v1.SchemaService: every server answers from its own copy of the registry.
struct SchemaServiceProvider: Cordwood_V1_SchemaService.ServiceProtocol {
    /// The subjects of one response, which then stays below the 4 MiB that gRPC clients accept.
    private static let subjectsMax = 5000

    private let serviceContext: ServiceContext

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    func listSubjects(
        request: ServerRequest<Cordwood_V1_ListSubjectsRequest>, context: ServerContext
    )
        async throws -> ServerResponse<Cordwood_V1_ListSubjectsResponse>
    {
        try await respond(to: request, context) { asked, schemas in
            try serviceContext.scope(of: request.metadata, context).requirePrincipal()
            let reader = try await schemas.read(.latest) { $0 }
            let limit =
                (1..<Self.subjectsMax).contains(Int(asked.limit))
                ? Int(asked.limit) : Self.subjectsMax
            let subjects = reader.subjects(includingDeleted: asked.deleted)
                .drop { !asked.after.utf8.lexicographicallyPrecedes($0.name.utf8) }
            var response = Cordwood_V1_ListSubjectsResponse()
            response.subjects = try subjects.prefix(limit).map {
                try .init(
                    $0.name, ($0.liveVersions.isEmpty ? $0.versions : $0.liveVersions).suffix(1),
                    in: reader.state)
            }
            response.hasMore_p = subjects.count > limit
            response.registry = try .init("", [], in: reader.state)
            response.lastID = reader.state.entries.last?.id ?? 0
            return response
        }
    }

    func describeSubject(
        request: ServerRequest<Cordwood_V1_DescribeSubjectRequest>, context: ServerContext
    )
        async throws -> ServerResponse<Cordwood_V1_DescribeSubjectResponse>
    {
        try await respond(to: request, context) { asked, schemas in
            if asked.subject.isEmpty {
                try serviceContext.scope(of: request.metadata, context).requirePrincipal()
            }
            let state = try await schemas.read(.latest) { reader throws(RegistryError) in
                _ = try reader.settings(of: asked.subject)
                return reader.state
            }
            return try .with {
                $0.subject = try .init(
                    asked.subject, state.subject(asked.subject).versions, in: state)
            }
        }
    }

    func getSchema(request: ServerRequest<Cordwood_V1_GetSchemaRequest>, context: ServerContext)
        async throws -> ServerResponse<Cordwood_V1_GetSchemaResponse>
    {
        try await respond(to: request, context) { asked, schemas in
            let isLatest = !asked.subject.isEmpty && asked.version < 1
            return try await schemas.read(isLatest ? .latest : .any) {
                reader throws(RegistryError) in
                var response = Cordwood_V1_GetSchemaResponse()
                let entry: RegistryState.Entry
                if asked.subject.isEmpty {
                    entry = try reader.entry(
                        SchemaTag.guid(in: asked.guid).flatMap { asked.id == 0 ? .guid($0) : nil }
                            ?? .id(asked.id))
                } else {
                    let version = try reader.version(
                        isLatest ? .latest : .number(asked.version), of: asked.subject,
                        includingDeleted: !isLatest)
                    entry = reader.state[version.id]
                    response.version = version.number
                }
                response.schema = try Cordwood_V1_Schema(entry)
                if asked.check {
                    response.problem = try await schemas.problem(of: entry.schema) ?? ""
                }
                for dependency in try reader.dependencies(
                    of: asked.resolve ? entry.schema.references : [])
                {
                    response.dependencies.append(
                        .with {
                            $0.name = dependency.name
                            $0.text = dependency.text
                        })
                }
                return response
            }
        }
    }

    func registerSchema(
        request: ServerRequest<Cordwood_V1_RegisterSchemaRequest>, context: ServerContext
    )
        async throws -> ServerResponse<Cordwood_V1_RegisterSchemaResponse>
    {
        try await respond(to: request, context) { asked, schemas in
            let (version, _, isNew) = try await schemas.register(
                SchemaRequest(asked.schema, version: asked.version), in: asked.subject,
                normalizes: asked.normalize)
            return .with {
                $0.version = version.number
                $0.id = version.id
                $0.isNew = isNew
            }
        }
    }

    func checkSchema(request: ServerRequest<Cordwood_V1_CheckSchemaRequest>, context: ServerContext)
        async throws -> ServerResponse<Cordwood_V1_CheckSchemaResponse>
    {
        try await respond(to: request, context) { asked, schemas in
            let conflicts = try await schemas.conflicts(
                of: SchemaRequest(asked.schema, version: 0), with: asked.subject,
                version: asked.version == 0 ? nil : VersionName("\(asked.version)"))
            return .with { $0.conflicts = conflicts }
        }
    }

    func deleteSchema(
        request: ServerRequest<Cordwood_V1_DeleteSchemaRequest>, context: ServerContext
    )
        async throws -> ServerResponse<Cordwood_V1_DeleteSchemaResponse>
    {
        try await respond(to: request, context) { asked, schemas in
            let versions = try await schemas.delete(
                asked.version == 0 ? nil : VersionName("\(asked.version)"), of: asked.subject,
                isPermanent: asked.permanent)
            return .with { $0.versions = versions }
        }
    }

    func configureSubject(
        request: ServerRequest<Cordwood_V1_ConfigureSubjectRequest>, context: ServerContext
    )
        async throws -> ServerResponse<Cordwood_V1_ConfigureSubjectResponse>
    {
        try await respond(to: request, context) { asked, schemas in
            var update = SettingsUpdate()
            if asked.hasLevel {
                update.level = .some(
                    asked.level.isEmpty ? nil : try CompatibilityLevel(name: asked.level))
            }
            if asked.hasMode {
                update.mode = .some(asked.mode.isEmpty ? nil : try RegistryMode(name: asked.mode))
            }
            if asked.hasNormalize { update.normalizes = asked.normalize }
            for (name, text) in asked.options.sorted(by: <) { try update.set(name, to: text) }
            update.isForced = asked.force
            let state = try await schemas.configure(asked.subject, update).after
            return try .with { $0.subject = try .init(asked.subject, [], in: state) }
        }
    }

    func reserveSchemaIds(
        request: ServerRequest<Cordwood_V1_ReserveSchemaIdsRequest>, context: ServerContext
    )
        async throws -> ServerResponse<Cordwood_V1_ReserveSchemaIdsResponse>
    {
        try await respond(to: request, context) { asked, schemas in
            try await schemas.reserveIDs(upTo: asked.lastID)
            return Cordwood_V1_ReserveSchemaIdsResponse()
        }
    }

    private func respond<Request, Response>(
        to request: ServerRequest<Request>, _ context: ServerContext,
        _ body: (Request, SchemaAccess) async throws -> Response
    ) async throws -> ServerResponse<Response> {
        try await answer {
            do {
                return try await body(
                    request.message, serviceContext.scope(of: request.metadata, context).schemas)
            } catch let error as RegistryError {
                throw error.fault
            }
        }
    }
}

extension Cordwood_V1_Subject {
    fileprivate init(_ name: String, _ versions: [SchemaSubject.Version], in state: RegistryState)
        throws
    {
        self.init()
        let settings = state.effectiveSettings(of: name)
        self.name = name
        level = settings.level.name
        normalize = settings.normalizes
        mode = settings.mode.name
        let own = state.subject(name).settings
        isLevelSet = own.level != nil
        options["normalize"] = own.normalizes.map { "\($0)" }
        for (option, value) in own.options { options[option.rawValue] = option.text(of: value) }
        self.versions = try versions.map { version in
            try .with {
                $0.version = version.number
                $0.id = version.id
                $0.deleted = version.isDeleted
                $0.type = try state[version.id].schema.schemaType.name
            }
        }
    }
}

extension Cordwood_V1_Schema {
    fileprivate init(_ entry: RegistryState.Entry) throws(RegistryError) {
        self.init()
        let schema = entry.schema
        type = try schema.schemaType.name
        text = try schema.plainText
        metadata = schema.metadata
        id = entry.id
        guid = SchemaTag.guid(schema.guid).description
        references = schema.references.map { reference in
            .with {
                $0.name = reference.name
                $0.subject = reference.subject
                $0.version = reference.version
            }
        }
    }
}

extension SchemaRequest {
    fileprivate init(_ schema: Cordwood_V1_Schema, version: Int32) throws(RegistryError) {
        // The error is reported below.
        let metadata = try? JSONParser(Array(schema.metadata.utf8)).document()
        guard schema.metadata.isEmpty || metadata?.asObject != nil else {
            throw RegistryError(.invalidSchema, "the metadata is not a JSON object")
        }
        try self.init(
            type: schema.type, text: schema.text,
            references: schema.references.map {
                .init(name: $0.name, subject: $0.subject, version: $0.version)
            },
            metadata: metadata, origin: (schema.id, version, schema.guid))
    }
}
