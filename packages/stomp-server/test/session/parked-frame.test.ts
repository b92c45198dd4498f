import { encodeText } from '@lockstep/kernel';
import t from 'tap';

import { FrameParser } from '../../src/codec/index.ts';
import { FrameError } from '../../src/session/frame-error.ts';
import { ParkedFrame } from '../../src/session/parked-frame.ts';
import { SessionBench } from './support.ts';

const queue = '/queue/a';
const unknownQueue = new FrameError({ code: 'forbidden', message: 'unknown queue', unknownQueue: queue });
const notCaughtUp = new FrameError({ code: 'unavailable', message: 'not caught up', needsCatchUp: true });

/**
 * Parks a frame whose handler needs first the queue and then a catch-up. `hasQueue`: the master's answer. Resolves with
 * the requests to the master, and the message of the final refusal or `accepted`.
 */
function park(hasQueue: boolean | null): Promise<readonly string[]> {
  const { promise, resolve } = Promise.withResolvers<readonly string[]>();
  const steps: string[] = [];
  const bench = SessionBench.connected('1.2');
  const master = {
    hasQueue: async (name: string) => {
      steps.push(`hasQueue ${name}`);
      return hasQueue;
    },
    appliedPosition: async () => null,
    catchUp: async () => {},
  };
  const parser = new FrameParser({ headerBytesMax: 100, headersMax: 10, bodyBytesMax: 100 });
  parser.feed(encodeText('SEND\n\n\0'));
  const { id, broker, deliveries } = bench.session.context;
  const context = { id, broker, deliveries, services: { master } };
  const parked: ParkedFrame = new ParkedFrame(parser.next()!, context, {
    retry: () => {
      if (!parked.queuesAtMaster.includes(queue)) return unknownQueue;
      return parked.hasCaughtUp ? null : notCaughtUp;
    },
    onDecided: (_frame, refusal) => resolve([...steps, refusal?.message ?? 'accepted']),
  });
  bench.onRequest = () => {
    steps.push('catchUp');
    queueMicrotask(() => parked.handleCaughtUp());
  };
  parked.wait(unknownQueue);
  return promise;
}

t.test('a frame that needs a lookup and a catch-up is decided after both', async (t) => {
  t.strictSame(await park(true), ['hasQueue /queue/a', 'catchUp', 'hasQueue /queue/a', 'accepted']);
});

t.test('the refusal stays if the master lacks the queue, too', async (t) => {
  t.strictSame(await park(false), ['hasQueue /queue/a', 'unknown queue']);
});

t.test('the refusal says so if no master answers', async (t) => {
  t.strictSame(await park(null), ['hasQueue /queue/a', 'unknown queue, and no master says whether the queue exists']);
});
