import t from 'tap';

import { judge } from '../judge.ts';
import type { FrameStep, Headers, Step } from '../run.ts';
import { drawOrderRun } from './draw-order.ts';

t.test('a SUBSCRIBE does not overtake the deletion of its durable subscription', async (t) => {
  const frame = (command: FrameStep['command'], headers: Headers): Step => ({
    kind: 'frame',
    client: 'ann1',
    command,
    headers,
  });
  const durable = { id: '1', destination: '/topic/a', durable: 'true', 'auto-delete': 'false', ack: 'client' };
  const [subscribe, send] = [frame('SUBSCRIBE', durable), frame('SEND', { destination: '/topic/a' })];
  const pause: Step = { kind: 'wait', ms: 100 };
  const steps = [subscribe, send, pause, frame('UNSUBSCRIBE', durable), send, subscribe, send];
  const clients = { ann1: { user: 'ann', broker: 'rome', node: 0, headers: {} } } as const;
  const { findings, stage } = await judge({ ...drawOrderRun(1), nodes: 1, isOpen: true, clients, steps });
  t.same(findings, []);
  t.equal(stage.seen['burst'], 2);
});

t.test('a burst of frames has the effect of the single frames', async (t) => {
  // In run 1, a subscription is lost if its SUBSCRIBE is overtaken; in run 14, its owner.
  for (const seed of [1, 14]) t.same((await judge(drawOrderRun(seed))).findings, [], `run ${seed}`);
});
