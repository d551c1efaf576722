// SPDX-License-Identifier: Apache-2.0

/// A condition that did not hold in time.
public struct Overdue: Error, CustomStringConvertible {
    public var description: String
}

/// The factor by which a busy machine may exceed time limits.
private let timeout = 5

/// Waits until a condition holds.
///
/// An error in the condition counts as false; the last one is reported after the limit.
///
/// - Parameters:
///   - limit: The time that an idle machine needs at most.
///   - seen: Additional text for a failure, such as the actual state.
/// - Returns: The time that it took.
/// - Throws: ``Overdue``, and the error of a cancelled task.
@discardableResult
public func eventually(
    _ what: String, within limit: Duration = .seconds(60),
    seen: @autoclosure () async -> String = "", file: String = #fileID, line: Int = #line,
    _ condition: () async throws -> Bool
) async throws -> Duration {
    let start = ContinuousClock.now
    var last = ""
    while true {
        do {
            if try await condition() { return .now - start }
            last = ""
        } catch let error as CancellationError {
            throw error
        } catch {
            last = "\(error)"
        }
        guard .now - start < limit * timeout else {
            let details = [last, await seen()].filter { !$0.isEmpty }.map { "; \($0)" }.joined()
            throw Overdue(
                description: "\(file):\(line): not within \(limit * timeout): \(what)\(details)")
        }
        // The pause between two polls; the only sleep while waiting.
        try await Task.sleep(for: .milliseconds(5))
    }
}
