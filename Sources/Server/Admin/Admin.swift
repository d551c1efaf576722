// SPDX-License-Identifier: Apache-2.0

// The admin port: HTTP for people, Prometheus and probes.
//
//     request ─▶ PortGuard ─▶ Identity ─▶ route ─▶ gRPC services of this process ─▶ JSON
//
// `/api/v1` is made of the gRPC services: each path of `Routes.swift` is one of their methods, so that
// both have the same rights, errors and answers, and every server answers for the whole cluster.
// The port opens before the broker does, and answers only `Probes` until then.
// `Search/` filters the records of a topic. `Console/` has the files of the console.
