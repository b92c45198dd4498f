import t from 'tap';

import { lateMs, PolledResource } from '../../src/api/polled-resource.ts';

/** An answer whose connection ends after the first half. */
function cutAnswer(): Response {
  const parts = [new TextEncoder().encode('{"role":')];
  const body = new ReadableStream({
    pull(controller) {
      const part = parts.shift();
      if (part === undefined) controller.error(new TypeError('network error'));
      else controller.enqueue(part);
    },
  });
  return new Response(body);
}

t.test('a resource can be requested again after a connection ended in the middle of an answer', async (t) => {
  const answers = [cutAnswer(), Response.json({ role: 'master' })];
  t.intercept(globalThis, 'fetch', { value: async () => answers.shift() });
  const resource = new PolledResource('api/v1/status', 1000);
  await resource.refresh();
  t.match(resource.known.value, { value: null, error: { status: 0, message: 'this node does not answer' } });
  await resource.refresh();
  t.match(resource.known.value, { value: { role: 'master' }, error: null });
});

t.test('a resource with its own time limit reports an error when the node hangs', async (t) => {
  const limits: number[] = [];
  const timeout = (ms: number): AbortSignal => {
    limits.push(ms);
    return AbortSignal.abort();
  };
  t.intercept(AbortSignal, 'timeout', { value: timeout });
  const hang = (_: string, { signal }: { readonly signal: AbortSignal }): Promise<Response> =>
    signal.aborted ? Promise.reject(signal.reason as Error) : new Promise(() => {});
  t.intercept(globalThis, 'fetch', { value: hang });
  const resource = new PolledResource('api/v1/status', 1000, 5000);
  await resource.refresh();
  t.match(resource.known.value, { error: { status: 0 } });
  t.same(limits, [5000]);
});

t.test('a resource that takes long to answer is requested less often', async (t) => {
  let nowMs = 0;
  let answerMs = 100;
  const pauses: number[] = [];
  t.intercept(globalThis, 'performance', { value: { now: () => nowMs } });
  t.intercept(globalThis, 'setTimeout', { value: (_: () => void, ms: number) => pauses.push(ms) });
  const answer = async (): Promise<Response> => {
    nowMs += answerMs;
    return Response.json([]);
  };
  t.intercept(globalThis, 'fetch', { value: answer });
  const resource = new PolledResource('api/v1/queues', 2000);
  const stop = resource.watch();
  await resource.refresh();
  answerMs = 10_000;
  await resource.refresh();
  stop();
  t.same(
    pauses.filter((ms) => ms !== lateMs),
    [2000, 2000, 40_000],
  );
});
