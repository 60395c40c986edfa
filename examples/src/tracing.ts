/**
 * OpenTelemetry spans for the client's calls, under the span of their caller. It prints each span as a line of JSON.
 *
 *     node examples/dist/tracing.js HOST:PORT
 */
import { subscribe } from 'node:diagnostics_channel';
import type { Span } from '@opentelemetry/api';
import { SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import type { CallTrace } from 'kvorum';
import { connect } from 'kvorum';

/**
 * The part to copy into an application. `start` is published in the caller's context, so the active span becomes the
 * parent.
 */
function instrumentKvorum(): void {
  const tracer = trace.getTracer('kvorum');
  const spans = new WeakMap<CallTrace, Span>();
  subscribe('tracing:kvorum:call:start', (message) => {
    const call = message as CallTrace;
    const attributes = { 'db.system.name': 'kvorum', 'db.operation.name': call.operation };
    spans.set(call, tracer.startSpan(call.operation, { kind: SpanKind.CLIENT, attributes }));
  });
  subscribe('tracing:kvorum:call:asyncEnd', (message) => {
    const call = message as CallTrace;
    // A call that started before the subscription has no span.
    const span = spans.get(call);
    span?.setAttributes({
      'server.address': call.address?.host,
      'server.port': call.address?.port,
      'kvorum.node': call.node,
      'kvorum.attempts': call.attempts,
      'kvorum.outcome': call.outcome,
      'error.type': call.error && call.outcome,
    });
    if (call.error !== undefined) span?.setStatus({ code: SpanStatusCode.ERROR, message: call.error.message });
    span?.end();
  });
}

const [servers = '127.0.0.1:45678'] = process.argv.slice(2);
// An application exports to its collector instead.
const exporter = new InMemorySpanExporter();
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
provider.register();

await using client = await connect({ servers });
instrumentKvorum();

function checkOut(customer: string): Promise<void> {
  return trace.getTracer('shop').startActiveSpan(`checkout ${customer}`, async (span) => {
    try {
      await client.bucket('carts').put(customer, ['mug']);
      await client.atomic().add('stock/mug', -1, { min: 0 }).commit();
    } finally {
      span.end();
    }
  });
}

// Two customers want the last mug. Their calls share batches, and each keeps its own parent.
await client.put('stock/mug', '1');
await Promise.allSettled([checkOut('ada'), checkOut('ben')]);

await provider.forceFlush();
const finished = exporter.getFinishedSpans();
for (const { name, parentSpanContext, status, attributes } of finished) {
  const parent = finished.find((span) => span.spanContext().spanId === parentSpanContext?.spanId);
  console.log(JSON.stringify({ name, parent: parent?.name, status: SpanStatusCode[status.code], ...attributes }));
}
await provider.shutdown();
