// SPDX-License-Identifier: Apache-2.0

internal import AccessCore

extension SettingsTable {
    /// Settings for access rules.
    static let access: [SettingDefinition] = [
        SettingDefinition(
            "auth.admins", \.administrators,
            range:
                "a comma-separated list of certificate:NAME, password:NAME or token:NAME, or empty",
            about: """
                Administrators (super users), who bypass the access rules on this server. A \
                cluster that is bootstrapped with this setting enforces its rules from the start: \
                see cordwood acl mode.
                """,
            takesList: true, render: \.text,
            parse: {
                Administrators(
                    text: commaSeparated($0, before: ["certificate:", "password:", "token:"]))
            }
        ).shared,
        .toggle(
            "auth.required", \.requiresAuthentication,
            about: """
                Whether every client port requires a certificate or a password, regardless of the \
                ACL mode. The Kafka port must then be disabled, or require SASL or client \
                certificates. Health checks need no authentication, nor does /metrics with \
                metrics.public.
                """),
        .path(
            "auth.casbin.model", \.casbin.model, isOptional: true,
            about: """
                Casbin model file, such as model.conf from the book Distributed Services with Go. \
                If this and auth.casbin.policy are set, the server authorizes requests by the \
                policy instead of the cluster's access rules.
                """),
        .path(
            "auth.casbin.policy", \.casbin.policy, isOptional: true,
            about: """
                Casbin policy file, such as the book's policy.csv. Both files are reloaded every \
                10 seconds and on SIGHUP.
                """),
    ]
}
