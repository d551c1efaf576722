// SPDX-License-Identifier: Apache-2.0

package import Faults

/// A disk or a thread of a server that has stopped making progress.
package struct Hang: Sendable, Equatable {
    package enum Cause: String, Sendable, CaseIterable {
        case disk, thread

        /// The action that helps.
        package var remedy: String {
            switch self {
            case .disk:
                "Check the volume and the kernel log of its machine, and do not restart any other "
                    + "server. The server resumes when the disk responds."
            case .thread: "Keep its log for a bug report, and restart the server."
            }
        }

        /// The beginning of the message of a ``Hang/refusal``.
        fileprivate var prefix: String { "\(rawValue) hung: " }
    }

    package var cause: Cause
    /// The operation or thread that hangs, and for how long.
    package var detail: String

    package init(_ cause: Cause, detail: String) {
        self.cause = cause
        self.detail = detail
    }

    /// The hang for which a server has refused its report; `nil` for any other fault.
    package init?(refusal fault: Fault) {
        guard fault.code == .unreachable,
            let cause = Cause.allCases.first(where: { fault.message.hasPrefix($0.prefix) })
        else { return nil }
        self.init(cause, detail: String(fault.message.dropFirst(cause.prefix.count)))
    }

    /// The answer of a hung server in place of its ``ServerReport``.
    ///
    /// A report needs the log threads. Without one, servers of all releases count the server as absent.
    package var refusal: Fault { Fault(.unreachable, cause.prefix + detail) }

    func problem(of server: UInt32, named name: String) -> ClusterProblem {
        let subject = cause == .disk ? "the disk of \(name)" : name
        return ClusterProblem(
            "\(cause.rawValue)-hung", like: .serverSilent, "\(subject) is hung: \(detail)",
            remedy: cause.remedy, servers: [server])
    }
}
