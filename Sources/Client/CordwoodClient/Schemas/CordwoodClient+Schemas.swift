// SPDX-License-Identifier: Apache-2.0

package import LogAPI

// The schema registry for the command line. Applications use its HTTP API through their serializers.
extension CordwoodClient {
    package func listSubjects(_ request: Cordwood_V1_ListSubjectsRequest)
        async throws(CordwoodError)
        -> Cordwood_V1_ListSubjectsResponse
    {
        try await servers.read { try await $0.schemas.listSubjects(request, options: $1) }
    }

    package func describeSubject(_ name: String) async throws(CordwoodError) -> Cordwood_V1_Subject
    {
        var request = Cordwood_V1_DescribeSubjectRequest()
        request.subject = name
        return try await servers.read { try await $0.schemas.describeSubject(request, options: $1) }
            .subject
    }

    package func getSchema(_ request: Cordwood_V1_GetSchemaRequest) async throws(CordwoodError)
        -> Cordwood_V1_GetSchemaResponse
    {
        try await servers.read { try await $0.schemas.getSchema(request, options: $1) }
    }

    package func checkSchema(_ request: Cordwood_V1_CheckSchemaRequest) async throws(CordwoodError)
        -> [String]
    {
        try await servers.read { try await $0.schemas.checkSchema(request, options: $1) }.conflicts
    }

    package func registerSchema(_ request: Cordwood_V1_RegisterSchemaRequest)
        async throws(CordwoodError)
        -> Cordwood_V1_RegisterSchemaResponse
    {
        try await servers.call { try await $0.schemas.registerSchema(request, options: $1) }
    }

    /// - Parameter version: -1 for the latest, 0 for all.
    package func deleteSchema(_ version: Int32, of subject: String, isPermanent: Bool)
        async throws(CordwoodError)
        -> [Int32]
    {
        var request = Cordwood_V1_DeleteSchemaRequest()
        (request.subject, request.version, request.permanent) = (subject, version, isPermanent)
        return try await servers.call { try await $0.schemas.deleteSchema(request, options: $1) }
            .versions
    }

    package func configureSubject(_ request: Cordwood_V1_ConfigureSubjectRequest)
        async throws(CordwoodError)
        -> Cordwood_V1_Subject
    {
        try await servers.call { try await $0.schemas.configureSubject(request, options: $1) }
            .subject
    }
}
