// SPDX-License-Identifier: Apache-2.0

internal import AccessCore

extension SettingsTable {
    /// Settings for access rules.
    static let access: [SettingDefinition] = [
        SettingDefinition(
            "auth.admins", \.administrators,
            range: "certificate:NAME, password:NAME or token:NAME, several with commas between, "
                + "or nothing",
            about: """
                The administrators, who may do everything on this server, whatever the access rules \
                say. A cluster that is founded with it has its rules in force from the beginning: \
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
                Whether every client port requires a certificate or a password, in every mode of the \
                access rules. The Kafka port must then be off, or require SASL or client certificates. \
                Health checks stay open, and so does /metrics with metrics.public.
                """),
        .path(
            "auth.casbin.model", \.casbin.model, isOptional: true,
            about: """
                A model of Casbin, such as the model.conf of the book Distributed Services with Go. \
                With it and auth.casbin.policy, the policy decides on this server in place of the \
                cluster's access rules.
                """),
        .path(
            "auth.casbin.policy", \.casbin.policy, isOptional: true,
            about: """
                The policy of Casbin, such as the book's policy.csv. Both files are read again every 10 \
                seconds and at SIGHUP.
                """),
    ]
}
