import t from 'tap';

import { judge } from '../judge.ts';
import type { FrameStep, Headers, Step } from '../run.ts';
import { drawOrderRun } from './draw-order.ts';

const clients = { ann1: { user: 'ann', broker: 'rome', node: 0, headers: {} } } as const;

function frame(command: FrameStep['command'], headers: Headers): Step {
  return { kind: 'frame', client: 'ann1', command, headers };
}

t.test('a SUBSCRIBE does not overtake the deletion of its durable subscription', async (t) => {
  const durable = { id: '1', destination: '/topic/a', durable: 'true', 'auto-delete': 'false', ack: 'client' };
  const [subscribe, send] = [frame('SUBSCRIBE', durable), frame('SEND', { destination: '/topic/a' })];
  const pause: Step = { kind: 'wait', ms: 100 };
  const steps = [subscribe, send, pause, frame('UNSUBSCRIBE', durable), send, subscribe, send];
  const { findings, stage } = await judge({ ...drawOrderRun(1), nodes: 1, isOpen: true, clients, steps });
  t.same(findings, []);
  t.equal(stage.seen['burst'], 2);
});

t.test('a message leaves A::A for the new stream A as soon as it has no consumer, also in a burst', async (t) => {
  const send = frame('SEND', { destination: 'a::a' });
  const declare = frame('SEND', { destination: '/queue/a', 'x-queue-type': 'stream' });
  const subscribe = frame('SUBSCRIBE', { id: '1', destination: '/queue/a::a', ack: 'client' });
  const unsubscribe = frame('UNSUBSCRIBE', { id: '1' });
  for (const steps of [
    [send, declare, subscribe],
    [send, subscribe, declare, unsubscribe],
    [send, subscribe, declare, unsubscribe, subscribe],
  ]) {
    for (const nodes of [1, 3] as const) {
      const { findings, stage } = await judge({ ...drawOrderRun(1), nodes, isOpen: true, clients, steps });
      t.same([findings, stage.queues('paris').after!.get('/queue/a')?.depth], [[], 2]);
    }
  }
});

t.test('a burst of frames has the effect of the single frames', async (t) => {
  // In run 1, a subscription is lost if its SUBSCRIBE is overtaken; in run 14, its owner.
  for (const seed of [1, 14]) t.same((await judge(drawOrderRun(seed))).findings, [], `run ${seed}`);
});

t.test('a SEND to a qualified name goes where the frames before it have directed it', async (t) => {
  const multicast = { destination: 'a::b', 'destination-type': 'MULTICAST' };
  const [bind, send] = [frame('SUBSCRIBE', { ...multicast, id: '1', ack: 'client' }), frame('SEND', multicast)];
  const durable = { id: '2', destination: '/topic/a::b', durable: 'true', 'auto-delete': 'false', ack: 'client' };
  const pause: Step = { kind: 'wait', ms: 100 };
  const declare = (name: string): Step => frame('SEND', { destination: `/queue/${name}`, 'x-queue-type': 'stream' });
  const cases: readonly (readonly [steps: Step[], queue: string, depth: number])[] = [
    [[bind, send], 'a::b', 1],
    [[bind, frame('UNSUBSCRIBE', { id: '1' }), send], 'a::b', 1],
    [[bind, pause, frame('SUBSCRIBE', durable), send, pause, frame('UNSUBSCRIBE', durable), send], 'a::b', 1],
    [[declare('a::a'), pause, declare('a'), frame('SEND', { destination: 'a::a' })], 'a::a', 2],
    [[declare('a'), pause, declare('a::a'), frame('SEND', { destination: 'a::a' })], 'a::a', 2],
  ];
  for (const [steps, queue, depth] of cases) {
    // At least one of these nodes is a slave.
    for (const node of [0, 1]) {
      const ann1 = { ...clients.ann1, node };
      const { findings, stage } = await judge({ ...drawOrderRun(1), nodes: 3, isOpen: true, clients: { ann1 }, steps });
      t.same([findings, stage.queues('paris').after!.get(`/queue/${queue}`)?.depth], [[], depth]);
    }
  }
});
