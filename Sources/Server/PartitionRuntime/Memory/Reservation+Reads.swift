// SPDX-License-Identifier: Apache-2.0

package import Budgets
package import CommitLog

extension Reservation {
    /// A source that claims the memory of reads first; a refused read returns no batches.
    package func claiming(_ source: @escaping BatchMemory.Source) -> BatchMemory.Source {
        { count in
            guard let claim = self.claim(count) else { return .refused }
            var memory = source(count)
            memory.claim = claim
            return memory
        }
    }
}
