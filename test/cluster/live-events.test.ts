import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';

interface ServerEvent {
  readonly event: string;
  readonly data: Readonly<Record<string, unknown>>;
}

/** Collects the server-sent events of a node. */
async function listen(node: ProcessNode, leaving: AbortSignal): Promise<ServerEvent[]> {
  const received: ServerEvent[] = [];
  const response = await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/events`, { signal: leaving });
  void (async () => {
    let text = '';
    try {
      for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
        const events = (text + chunk).split('\n\n');
        text = events.pop()!;
        for (const one of events) {
          const [, event, data] = /^event: (.*)\ndata: (.*)$/.exec(one) ?? [];
          if (data !== undefined) received.push({ event: event!, data: JSON.parse(data) as ServerEvent['data'] });
        }
      }
    } catch (error) {
      if (!leaving.aborted) throw error;
    }
  })();
  return received;
}

const json = { 'content-type': 'application/json' };

async function ask<Answer>(node: ProcessNode, path: string, body?: object): Promise<Answer> {
  const how = body === undefined ? {} : { method: 'POST', headers: json, body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/${path}`, how);
  return (await response.json()) as Answer;
}

type Named = Readonly<Record<'code' | 'about' | 'node' | 'remedy', string>>;

t.test('every node accepts messages over HTTP, and streams events and alarms of the broker', async (t) => {
  const cluster = await ProcessCluster.start();
  const leaving = new AbortController();
  t.teardown(async () => cluster.stop());
  t.teardown(() => leaving.abort());
  const master = await cluster.settled();
  const [slave, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  const received = await listen(slave, leaving.signal);
  const last = (event: string): ServerEvent['data'] => received.findLast((one) => one.event === event)?.data ?? {};

  for (const node of cluster.nodes) {
    const headers = { colour: 'red', 'a:b': node.id };
    t.same(await ask(node, 'queues/q/messages', { headers, body: 'text' }), { done: true });
  }
  const { messages } = await ask<{ messages: object[] }>(other, 'queues/q/messages');
  t.match(
    messages,
    cluster.nodes.map(({ id }) => ({ body: 'text', headers: { colour: 'red', 'a:b': id } })),
  );
  const refused = await ask(slave, 'queues/q/messages', { headers: { priority: 'high' } });
  t.match(refused, { done: false, why: 'refused', reason: 'SEND: bad priority: high' });
  t.match(await ask(slave, 'queues?search=Q'), { items: [{ name: '/queue/q', depth: 3 }], matched: 1, next: null });
  // A busy node is missing from some events.
  await until('all nodes to count the messages', () => {
    const { received: count, messages: stored, missing } = last('figures');
    return count === 3 && stored === 3 && (missing as readonly string[]).length === 0;
  });
  t.match(last('figures'), { messages: 3, nodes: { length: 3 }, missing: { length: 0 } });
  t.match(last('nodes'), { master: master.id, node: slave.id, role: 'slave' });

  await cluster.kill(master);
  await until(
    'an event with the new master',
    () => ![master.id, null, undefined].includes(last('nodes')['master'] as string),
  );
  await until('an alarm about the dead node', () => {
    const alarms = last('alarms') as unknown as readonly Named[];
    return Array.isArray(alarms) && alarms.some(({ code, about }) => code === 'member-down' && about === master.id);
  });
  await cluster.kill(other);
  const { alarm } = await until('the last node to raise an alarm about the missing majority', async () => {
    const alarm = (await ask<Named[]>(slave, 'alarms')).find(({ code }) => code === 'no-majority');
    // The alarm of a slow election may last until its next check.
    return alarm?.remedy.includes(' and 1 can be reached') === true ? { alarm } : null;
  });
  t.match(alarm, {
    node: slave.id,
    severity: 'critical',
    remedy: /^start [abc] and [abc]: 2 members are needed, and 1 /,
  });
  t.match(await ask(slave, 'queues/q/messages', {}), { done: false, why: 'no-leader' });
});
