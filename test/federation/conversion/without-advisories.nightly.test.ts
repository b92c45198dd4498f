import { join } from 'node:path';

import { convertFiles } from '@lockstep/convert';
import { createBroker } from '@lockstep/server';
import t from 'tap';
import { parse } from 'yaml';

import { startActiveMq } from '../../compatibility/index.ts';
import { until } from '../../harness/until.ts';
import { Collector, remoteClient } from '../bridged-broker.ts';

t.test('the converted link forwards topics both ways, once, although ActiveMQ has no advisories', async (t) => {
  const attributes = 'advisorySupport="false"';
  // The link asks for advisories in JSON in any case, for which ActiveMQ needs its libraries.
  const old = await startActiveMq({ attributes, advisories: true });
  t.teardown(old.stop);
  const file = join(t.testdir({ 'activemq.xml': `<broker ${attributes}/>` }), 'activemq.xml');
  const { contents } = await convertFiles([file], { uri: `tcp://127.0.0.1:${old.port}`, login: old.login });
  const settings = parse(contents.get('broker.yaml')!) as { readonly links: readonly object[] };
  const links = settings.links.map((link) => ({ ...link, passcode: old.passcode }));
  const broker = await createBroker({
    ...settings,
    links,
    listeners: [{ stomp: '127.0.0.1:0' }],
    log: { level: 'error' },
  });
  t.teardown(() => broker.close());

  const servers = [old, { ...old, port: Number(new URL(broker.url).port) }];
  const subscribers = await Promise.all(
    servers.map(async (one) => Collector.of(await remoteClient(one), '/topic/news')),
  );
  const producers = await Promise.all(servers.map(remoteClient));
  const publish = (word: string): void => {
    for (const [i, producer] of producers.entries()) producer.say(`SEND\ndestination:/topic/news\n\n${word} ${i}\0`);
  };
  const haveBoth = (word: string): boolean =>
    subscribers.every(({ bodies }) => [0, 1].every((i) => bodies.includes(`${word} ${i}`)));
  await until('the link to forward both ways', () => {
    publish('early');
    return haveBoth('early');
  });
  for (const word of ['counted', 'later', 'last']) {
    publish(word);
    await until(`the ${word} messages`, () => haveBoth(word));
  }
  for (const { bodies } of subscribers)
    t.same(bodies.filter((body) => body.startsWith('counted')).sort(), ['counted 0', 'counted 1']);
});
