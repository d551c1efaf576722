// SPDX-License-Identifier: Apache-2.0

import Testing
import Tracing

@testable import Traces

@Suite struct ServerTracerTests {
    private struct Header: Extractor, Injector {
        func extract(key: String, from carrier: [String: String]) -> String? { carrier[key] }

        func inject(_ value: String, forKey key: String, into carrier: inout [String: String]) {
            carrier[key] = value
        }
    }

    private struct Lost: Error {}

    @Test func spansOfLibrariesBelongToTheTraceThatTheyFind() throws {
        let recorder = SpanRecorder()
        let tracer = ServerTracer(recorder)
        let parent = TraceContext.root(isSampled: true)
        var context = InstrumentationContext.topLevel
        tracer.extract(
            ["traceparent": parent.text, "tracestate": "a=1"], into: &context, using: Header())
        #expect(throws: Lost.self) {
            try tracer.withSpan("outer", context: context, ofKind: .server) { span in
                span.attributes["answer"] = 42
                try tracer.withSpan("inner") { inner in
                    var headers: [String: String] = [:]
                    tracer.inject(inner.context, into: &headers, using: Header())
                    #expect(headers["traceparent"] == inner.context.trace?.text)
                    #expect(headers["tracestate"] == "a=1")
                    throw Lost()
                }
            }
        }
        let spans = recorder.spans(of: parent.trace)
        let outer = try #require(spans.first { $0.name == "outer" })
        let inner = try #require(spans.first { $0.name == "inner" })
        #expect(outer.parent == parent.span)
        #expect(outer.kind == .server)
        #expect(outer.attributes.map(\.key) == ["answer"])
        #expect(outer.attributes.map(\.value) == [.number(42)])
        #expect(inner.parent == outer.context.span)
        #expect(inner.error != nil)
        #expect(inner.events.map(\.name) == ["exception"])
    }

    @Test func spansOfATraceThatIsNotRecordedAreNotKept() {
        let recorder = SpanRecorder()
        let tracer = ServerTracer(recorder)
        tracer.withSpan("outer") { outer in
            #expect(!outer.isRecording)
            tracer.withSpan("inner") { inner in
                #expect(inner.context.trace?.trace == outer.context.trace?.trace)
                #expect(!inner.isRecording)
            }
        }
    }
}
