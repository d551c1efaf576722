// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime

extension RequestContext {
    /// The context for the one check that authorizes a change, which the audit records with it.
    func recording(_ change: AuditChange) -> RequestContext {
        var context = self
        context.scope = scope.recording(change)
        return context
    }
}
