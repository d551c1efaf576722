// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import LogAPI

/// The checks that the HTTP API makes before it calls a gRPC service.
enum RouteChecks {
    /// Authorizes a produce request and records it in the audit log, without its payload.
    ///
    /// The service does not audit permitted writes, but a write from the console is a manual change.
    static func auditProduce(
        _ request: Cordwood_V1_ProduceRequest, in scope: RequestScope
    ) throws(Fault) {
        let count = request.records.count
        let records = count == 0 ? "a batch" : count == 1 ? "1 record" : "\(count) records"
        let change = AuditChange("produce \(records) to partition \(request.partition.partition)")
        try scope.recording(change).require(.write, on: Resource(.topic, request.partition.topic))
    }

    /// Rejects a request without a filter, so that a forgotten body does not remove all rules.
    static func requireFilter(_ request: Cordwood_V1_RemoveAccessRulesRequest) throws(Fault) {
        guard !request.hasFilter else { return }
        throw Fault(
            .invalidArgument, "the field 'filter' is required",
            hint: "An empty filter removes all rules.")
    }
}
