import { join } from 'node:path';

import { convertFiles } from '@lockstep/convert';
import { createBroker } from '@lockstep/server';
import t from 'tap';
import { parse } from 'yaml';

import { until } from '../../harness/until.ts';

const tags = { ann: [], bob: ['management'], eye: ['monitoring'], root: ['administrator'] };
const vhosts = ['/', 'shop'];
const definitions = {
  users: Object.entries(tags).map(([name, given]) => ({ name, tags: given, password: 'secret' })),
  permissions: [
    { user: 'ann', vhost: '/', configure: '.*', write: '.*', read: '.*' },
    { user: 'bob', vhost: 'shop', configure: '', write: '', read: '' },
  ],
  queues: vhosts.map((vhost) => ({ vhost, name: 'work' })),
  bindings: vhosts.map((vhost) => ({ vhost, source: 'amq.topic', routing_key: 'a', destination: 'work' })),
};

t.test("with --one-broker, RabbitMQ's tags show the same virtual hosts in /api/queues", async (t) => {
  const file = join(t.testdir({ 'definitions.json': JSON.stringify(definitions) }), 'definitions.json');
  const { contents } = await convertFiles([file], {}, true);
  const broker = await createBroker({
    ...(parse(contents.get('broker.yaml')!) as object),
    links: [],
    admin: '127.0.0.1:0',
    listeners: [{ stomp: '127.0.0.1:0' }],
    log: { level: 'error' },
  });
  t.teardown(() => broker.close());
  const hostsSeenBy = async (user: string): Promise<readonly string[]> => {
    const headers = { authorization: `Basic ${btoa(`${user}:secret`)}` };
    const answer = await fetch(new URL('/api/queues', broker.adminUrl!), { headers });
    return answer.ok ? ((await answer.json()) as readonly { vhost: string }[]).map(({ vhost }) => vhost).sort() : [];
  };
  await until('both queues', async () => (await hostsSeenBy('root')).length === 2);
  t.same(await Promise.all(['ann', 'bob', 'eye'].map(hostsSeenBy)), [['/'], ['shop'], vhosts]);
});
