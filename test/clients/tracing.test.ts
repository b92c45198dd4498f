/** The client's spans, with OpenTelemetry's SDK and a real node. */
import { connect } from '@lockstep/client';
import type { Job } from '@lockstep/client';
import * as openTelemetry from '@opentelemetry/api';
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node';
import type { ReadableSpan } from '@opentelemetry/sdk-trace-node';
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
const tracer = openTelemetry.trace.getTracer('test');
const config = 'destinations: [{ match: /queue/refuses, maxMessages: 1, whenFull: reject }]';
const cluster = await ProcessCluster.start({ nodes: 1, config });
const client = await connect(cluster.failoverUri, { openTelemetry });
const worker = await connect(cluster.failoverUri, { openTelemetry });
const plain = await connect(cluster.failoverUri);
t.teardown(async () => {
  await Promise.all([client, worker, plain].map((one) => one.close()));
  await cluster.stop(!t.passing());
});
t.beforeEach(() => exporter.reset());

function inSpan<Result>(name: string, run: () => Promise<Result>): Promise<Result> {
  return tracer.startActiveSpan(name, (span) => run().finally(() => span.end()));
}

function findSpan(name: string): ReadableSpan {
  return exporter.getFinishedSpans().find((span) => span.name === name)!;
}

/** Waits for that many spans. Returns each with its ancestors and its error, sorted. */
async function readPaths(count: number): Promise<readonly string[]> {
  await until(`${count} spans`, () => exporter.getFinishedSpans().length >= count);
  const spans = exporter.getFinishedSpans();
  const pathOf = ({ name, parentSpanContext, status, attributes }: ReadableSpan): string => {
    const parent = spans.find((span) => span.spanContext().spanId === parentSpanContext?.spanId);
    const error = status.code === openTelemetry.SpanStatusCode.ERROR ? ` (${attributes['error.type'] as string})` : '';
    return `${parent === undefined ? '' : `${pathOf(parent)} > `}${name}${error}`;
  };
  return spans.map(pathOf).sort();
}

t.test('a request, its job, each attempt and the work of the handler form one trace', async (t) => {
  const handle = async (job: Job): Promise<string> => {
    job.progress(1);
    await worker.counts('/queue/a');
    if (job.attempt === 1) throw new RangeError('not yet');
    return inSpan('query', async () => 'result');
  };
  await worker.work('/queue/a', handle, { retryDelayMs: 1 });
  const job = await inSpan('POST', () => client.submit('/queue/a', {}));
  t.equal(await job.result(), 'result');
  t.same(await readPaths(5), [
    'POST',
    'POST > send /queue/a',
    'POST > send /queue/a > process /queue/a',
    'POST > send /queue/a > process /queue/a (RangeError)',
    'POST > send /queue/a > process /queue/a > query',
  ]);
  const [send, { kind, links, attributes }] = [findSpan('send /queue/a'), findSpan('process /queue/a')];
  t.same([send.kind, kind], [openTelemetry.SpanKind.PRODUCER, openTelemetry.SpanKind.CONSUMER]);
  t.equal(links[0]?.context.spanId, send.spanContext().spanId);
  t.has(attributes, {
    'messaging.system': 'lockstep',
    'messaging.operation.type': 'process',
    'messaging.destination.name': '/queue/a',
    'messaging.lockstep.attempt': 1,
    'server.address': '127.0.0.1',
    'server.port': cluster.nodes[0]!.stompPort,
  });
});

t.test(
  'a timeout and a NACK are errors, `postpone` is none, and jobs do not join the trace of the start',
  async (t) => {
    const throwAtAbort = ({ signal }: { signal: AbortSignal }): Promise<never> =>
      new Promise((_end, fail) => signal.addEventListener('abort', () => fail(new RangeError('aborted'))));
    await inSpan('start', async () => {
      await worker.work('/queue/hangs', () => new Promise(() => {}), { timeoutMs: 1, attempts: 1 });
      await worker.work('/queue/aborts', throwAtAbort, { timeoutMs: 1, attempts: 1 });
      await worker.work('/queue/postpones', (job) => job.postpone(86_400_000));
      await worker.work('/queue/rejects', (job) => job.nack({ requeue: false }));
    });
    await plain.send('/queue/aborts', '', { key: 'k' });
    for (const name of ['hangs', 'postpones', 'rejects']) await plain.send(`/queue/${name}`, '');
    t.same(await readPaths(5), [
      'process /queue/aborts (timeout)',
      'process /queue/hangs (timeout)',
      'process /queue/postpones',
      'process /queue/rejects (rejected)',
      'start',
    ]);
  },
);

t.test('requests, batches, transactions and subscriptions continue the trace', async (t) => {
  await worker.respond('/queue/ask', () => 'answer');
  await inSpan('GET', async () => {
    t.equal((await client.request('/queue/ask', '')).text(), 'answer');
    await client.sendAll('/queue/b', ['first']);
    const transaction = client.begin();
    transaction.send('/queue/b', 'last');
    await transaction.commit();
  });
  for await (const message of await worker.subscribe('/queue/b')) if (message.text() === 'last') break;
  t.same(await readPaths(8), [
    'GET',
    'GET > commit',
    'GET > create /queue/b',
    'GET > create /queue/b > receive /queue/b',
    'GET > send /queue/ask',
    'GET > send /queue/ask > process /queue/ask',
    'GET > send /queue/b',
    'GET > send /queue/b > receive /queue/b',
  ]);
});

t.test('`onError` and a refused COMMIT are in the trace of their job', async (t) => {
  const onError = (): void => tracer.startSpan('report').end();
  const commit = async (): Promise<void> => {
    const transaction = worker.begin();
    transaction.send('/queue/refuses', 'result');
    await transaction.commit();
  };
  await worker.work('/queue/commits', commit, { attempts: 1, onError });
  await worker.respond('/queue/throws', () => Promise.reject(new RangeError('no')), { onError });
  await plain.send('/queue/refuses', 'fills the queue');
  for (const name of ['commits', 'throws']) await client.send(`/queue/${name}`, '');
  const job = 'send /queue/commits > process /queue/commits (refused)';
  const request = 'send /queue/throws > process /queue/throws (RangeError)';
  t.same(await readPaths(8), [
    'send /queue/commits',
    job,
    `${job} > commit (refused)`,
    `${job} > create /queue/refuses`,
    `${job} > report`,
    'send /queue/throws',
    request,
    `${request} > report`,
  ]);
});

t.test('a message keeps a trace of its own, and a span does not name a temporary queue', async (t) => {
  const traceparent = `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`;
  const headers = { traceparent, 'reply-to': '/temp-queue/replies' };
  t.equal(await client.send('/queue/c', '', { headers, key: 'k' }), 'stored');
  const message = (await (await plain.subscribe('/queue/c')).next()).value!;
  t.equal(message.headers.get('traceparent'), traceparent);
  await worker.send(message.headers.get('reply-to')!, '');
  t.same(await readPaths(2), ['send', 'send /queue/c']);
  t.notMatch(JSON.stringify(findSpan('send').attributes), 'temp-queue');
});

t.test('misuse is refused as without tracing', async (t) => {
  await t.rejects(connect(cluster.failoverUri, { openTelemetry: tracer as never }), { code: 'misuse' });
  await t.rejects(client.work('/queue/d', null as never), { code: 'misuse' });
  await t.rejects(client.send('/queue/d', '', null as never), { code: 'misuse' });
  await t.rejects(client.send('/queue/d', new Map()), { code: 'misuse' });
  t.same(await readPaths(1), ['send /queue/d (misuse)']);
});
