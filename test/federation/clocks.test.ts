import t from 'tap';

import { patientSettings as settings } from '../harness/patient-settings.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { Way } from './ways/way.ts';

const minuteBehind = 'data:text/javascript,const{now}=Date;Date.now=()=>now()-60000';

t.test("lifetimes cross links although a branch's clock is a minute behind, and both brokers say so", async (t) => {
  const destinations = [{ match: '>', timeToLive: '30s' }];
  const launch = { nodeOptions: ['--import', minuteBehind] };
  const network = await Network.start([
    { name: 'hub', settings },
    { name: 'branch', links: ['hub'], settings: { ...settings, destinations }, launch, age: null },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const [near, far] = [network.broker('branch').nodes[0]!, network.broker('hub').nodes[0]!];
  const way = new Way('q', { near, far }, async () => {});
  t.teardown(() => way.close());
  const [subscriber, consumer] = [await way.consumer('far', {}, '/topic/t'), await way.consumer('far')];
  const producer = await way.connect('near');
  const sentMs = Date.now();
  await producer.send(way.queue, 'policy');
  const expiresMs = Number((await consumer.next()).headers['expires']);
  t.ok(expiresMs > sentMs && expiresMs <= Date.now() + 30_000, "the expiry is a time of the hub's clock");
  await producer.send('/topic/t', 'stored', { ttl: '20000' });
  await producer.send('/topic/t', 'unstored', { persistent: 'false' });
  t.equal(await subscriber.bodiesUpTo('unstored'), 'stored unstored');
  // This time is 20 s ahead for the branch, and has passed for the hub.
  await producer.send('/topic/t', 'own', { expires: String(Date.now() - 40_000) });
  await producer.send('/topic/t', 'last');
  t.equal(await subscriber.bodiesUpTo('last'), 'stored unstored last');

  for (const [name, node, reason] of [
    ['branch', near, /broker hub is .* ahead of/],
    ['hub', far, /broker branch is .* behind/],
  ] as const) {
    const find = async () => (await network.broker(name).alarms(node)).find(({ code }) => code === 'clock-differs');
    t.match(await until(`the alarm of ${name}`, async () => (await find()) ?? null), { reason });
  }
});
