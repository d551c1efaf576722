// SPDX-License-Identifier: Apache-2.0

package import ControlCore
package import Logging

extension Logger {
    package func log(_ notice: ControlLogLine) {
        let level: Logger.Level =
            switch notice.level {
            case .debug: .debug
            case .notice: .notice
            case .warning: .warning
            case .error: .error
            }
        let fields = notice.fields.map { ($0.key, Logger.MetadataValue.string($0.value)) }
        log(
            level: level, "\(notice.message)", metadata: Logger.Metadata(fields) { $1 })
    }
}
