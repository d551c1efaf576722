// SPDX-License-Identifier: Apache-2.0

internal import Admin
internal import Meters

/// The pages of the reference about the admin port.
public enum AdminReference {
    /// The page `docs/reference/metrics.md`.
    public static func metrics() -> String {
        var page = """
            <!-- Written by scripts/generate-docs from Sources/Server/Meters. -->
            # Metrics

            Each server exposes its metrics at `/metrics` of `listen.admin.address`, in Prometheus' text format \
            and as OpenMetrics. [Observability](../guides/observability.md) shows how to use them. \
            Histograms have buckets at the powers of 2 from 61 µs to 64 s.

            | metric | type | labels | meaning |
            | --- | --- | --- | --- |

            """
        for metric in MetricDefinition.all {
            let labels = metric.labels.map { "`\($0)`" }.joined(separator: ", ")
            page += "| `\(metric.name)` | \(metric.kind.rawValue) | \(labels) | \(metric.help) |\n"
        }
        return page
    }

    /// The description of the JSON API, `docs/reference/openapi.json`.
    public static func openAPI() -> String { AdminDescription.openAPI + "\n" }
}
