// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore

extension World {
    /// The survey of the first server, with the present reports of those that it reaches.
    func survey() -> ClusterSurvey? {
        guard let asker = running.first, let view = asker.control.node?.view else { return nil }
        var survey = ClusterSurvey(
            asker: asker.number, cluster: view.state,
            connected: Set(view.callableServers + [view.localServer]),
            answers: [:])
        for process in running where survey.connected.contains(process.number) {
            survey.answers[process.number] = .init(process.report(process.shards.leaderships))
        }
        // A server that has not got the latest changes yet cannot judge them.
        return view.state == history.state ? survey : nil
    }
}
