import t from 'tap';

import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';
import type { ScriptedBroker } from './support.ts';

const connected = { ...LOCKSTEP, server: 'lockstep/0.10.0' };

function lastPull(broker: ScriptedBroker): { readonly id: string; readonly wait: string | undefined } {
  const frame = broker.frames.findLast(({ command }) => command === 'SUBSCRIBE');
  return { id: frame?.header('id') ?? '', wait: frame?.header('lockstep-pull') };
}

const commandsOf = ({ frames }: ScriptedBroker): string[] => frames.slice(1).map(({ command }) => command);

t.test('a pull keeps its subscription until its message is settled', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = connected;
  const client = await bench.connect(FAILOVER);
  const pulling = client.pull('/queue/a');
  await bench.pass(10);
  t.equal(lastPull(one).wait, '0');
  one.session.deliver(lastPull(one).id, '1');
  const message = await bench.run(() => pulling);
  await bench.pass(60_000);
  t.same(commandsOf(one), ['SUBSCRIBE']);
  await bench.run(() => message!.ack());
  const empty = client.pull('/queue/a', { waitMs: Infinity });
  await bench.pass(10);
  t.equal(lastPull(one).wait, 'forever');
  one.session.deliver(lastPull(one).id, '0', '', { 'lockstep-pull': 'empty' });
  t.equal(await bench.run(() => empty), null);
  t.same(commandsOf(one), ['SUBSCRIBE', 'ACK', 'UNSUBSCRIBE', 'SUBSCRIBE', 'UNSUBSCRIBE']);
});

t.test('after a fail-over, a pull waits for the rest of its time, and a signal ends it', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = connected;
  const client = await bench.connect(FAILOVER);
  const controller = new AbortController();
  const pulling = codeOf(client.pull('/queue/a', { waitMs: 10_000, signal: controller.signal }));
  await bench.pass(4000);
  one.session.refuse({ message: 'the node stops' });
  await bench.pass(1000);
  const leftMs = Number(lastPull(one).wait);
  t.ok(leftMs > 5000 && leftMs <= 6000, `${leftMs} ms are left`);
  controller.abort();
  t.equal(await bench.run(() => pulling), 'aborted');
  await bench.pass(10);
  t.equal(commandsOf(one).at(-1), 'UNSUBSCRIBE');
});

t.test('a pull is refused with a bad time, and at a broker that would ignore it', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = { ...LOCKSTEP, server: 'lockstep/0.9.0' };
  const client = await bench.connect(FAILOVER);
  await t.rejects(client.pull('/queue/a', { waitMs: -1 }), { code: 'misuse', message: /waitMs/ });
  await t.rejects(client.pull('/queue/a'), { code: 'refused', message: /cannot answer a pull/ });
  t.same(commandsOf(one), []);
});
