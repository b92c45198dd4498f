import { ExportFileReader } from '@lockstep/node';
import t from 'tap';

import { BrokerBench } from './broker-bench.ts';
import type { Imported } from './broker-bench.ts';

const dlq = '/queue/ActiveMQ.DLQ';
const durable = '/dsub/c.n';

function parse(lines: readonly string[]): Imported[] {
  const reader = new ExportFileReader();
  return lines.flatMap((line) => reader.parseLine(line) ?? []);
}

async function backUp(bench: BrokerBench): Promise<Imported[]> {
  return parse((await bench.export()).split('\n'));
}

/** Imports a dead letter of a bound queue, restores a backup of it, retries it, and returns the next backup's messages. */
async function retried(queue: string, bound: string, originalTopic?: string): Promise<Imported[]> {
  const deadLetter = { reason: 'rejected', originalDestination: queue };
  const lines = [
    { lockstep: 'export', version: 1, broker: 'paris' },
    { lockstep: 'binding', queue, topic: bound, selector: '', notFrom: '' },
    { queue: dlq, originalTopic, timestamp: 1, deadLetter, envelope: 2, headers: '', body: 'm' },
  ];
  const [first, second] = [new BrokerBench(), new BrokerBench()];
  t.ok(first.import(parse(lines.map((line) => JSON.stringify(line)))));
  t.ok(second.import(await backUp(first)));
  t.equal(second.messages, 1);
  second.retry(dlq);
  return (await backUp(second)).filter((item) => 'body' in item);
}

t.test('a dead letter keeps its topic through backup, import and retry', async (t) => {
  t.match(await retried(durable, '/topic/a.>', '/topic/a.b'), [{ queue: durable, topic: '/topic/a.b' }]);
  const [queue, originalTopic] = ['/queue/Consumer.A.VirtualTopic.>', '/topic/VirtualTopic.v'];
  t.match(await retried(queue, '/topic/VirtualTopic.>', originalTopic), [{ queue, originalTopic }]);
});

t.test('a message without a topic of its subscription is exported under one', async (t) => {
  t.match(await retried(durable, '/topic/t'), [{ queue: durable, topic: '/topic/t' }]);
  t.match(await retried(durable, '/topic/*.a.>,/topic/b'), [{ queue: durable, topic: '/topic/unknown.a.unknown' }]);
  t.match(await retried(durable, '/topic/new', '/topic/old'), [{ queue: durable, topic: '/topic/new' }]);
});
