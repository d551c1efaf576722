// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

extension CordwoodClient {
    /// Lists the transactions that are open or ending, as far as the caller may describe their ids.
    ///
    /// - Parameter all: Whether to include the transactional ids without such a transaction.
    public func listTransactions(all: Bool = false) async throws(CordwoodError) -> TransactionList {
        var request = Cordwood_V1_ListTransactionsRequest()
        request.all = all
        let answer = try await read(request)
        return TransactionList(
            transactions: answer.transactions.map { TransactionStatus($0) },
            hasMore: answer.hasMore_p)
    }

    /// Returns the state of a transactional id.
    ///
    /// - Throws: ``CordwoodError/Code/transactionNotFound``.
    public func describeTransaction(_ id: String) async throws(CordwoodError) -> TransactionStatus {
        var request = Cordwood_V1_DescribeTransactionRequest()
        request.id = id
        let answer = try await read(request)
        return TransactionStatus(answer.transaction, coordinator: answer.coordinator.nodeID)
    }

    /// Aborts the open transaction of a transactional id and fences its producer, as a timeout does.
    ///
    /// Needs the right to write the id, or to alter the cluster.
    ///
    /// - Throws: ``CordwoodError/Code/transactionNotFound``;
    ///   ``CordwoodError/Code/invalidTransactionState`` if no transaction is open, or its commit is
    ///   decided.
    public func abortTransaction(_ id: String) async throws(CordwoodError) {
        var request = Cordwood_V1_AbortTransactionRequest()
        request.id = id
        try await call(request)
    }
}
