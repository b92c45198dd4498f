/** Backlogs that move and still grow. */
import type { Explanation } from '@lockstep/node';
import t from 'tap';

import { linkUser } from '../laws/run.ts';
import { SimulatedSite } from './simulated-site.ts';
import { complete, connectTo, createAcknowledger, listAlarms, sendFrames, subscribeFrame } from './site.ts';

t.setTimeout(0);

t.test('a batch each minute raises an alarm while it outruns a worker, a reader or a link', async (t) => {
  const settings = (uri: string) => ({
    destinations: [
      { match: '/queue/limited.>', alarmAfter: '1m' },
      { match: '/queue/stream', stream: true },
    ],
    links: [{ name: 'far', uri, host: '/', login: linkUser, passcode: { secret: 'link' } }],
  });
  const [site, other] = await SimulatedSite.start({ name: 'trends', nodes: 1, other: {}, settings });
  const near = ['/queue/near', '/queue/limited.near', '/queue/stream'];
  const far = ['/queue/far', '/queue/limited.far'];
  const acknowledgers: (() => void)[] = [];
  for (const name of [...near, ...far, '/queue/limited.calm']) {
    const home = far.includes(name) ? other : site;
    const worker = await connectTo(home, 0);
    await complete(home, worker, subscribeFrame(name, 'ack:client-individual\nprefetch-count:1\n'));
    acknowledgers.push(createAcknowledger(worker, name));
  }
  const producer = await connectTo(site, 0);
  const batchOf = (count: number): string => [...near, ...far].map((name) => sendFrames(name, count)).join('');
  /** Plays one minute, and returns each set of alarms that has occurred in it. */
  const playMinute = async (frames: string): Promise<readonly string[]> => {
    const seen = new Set<string>();
    await complete(site, producer, frames + sendFrames('/queue/limited.calm', 28));
    for (let step = 0; step < 30; step++) {
      for (const acknowledge of acknowledgers) acknowledge();
      await site.pass(2000);
      if (step % 5 === 0)
        seen.add(
          (await listAlarms(site, 0))
            .map(({ code, about }) => `${code} ${about}`)
            .sort()
            .join(),
        );
    }
    return [...seen];
  };
  await playMinute(batchOf(1100));
  for (let minute = 1; minute < 5; minute++) await playMinute(batchOf(200));
  const alarms = [
    'consumers-slow /queue/limited.near',
    'consumers-slow /queue/near',
    'link-stuck /queue/far',
    'link-stuck /queue/limited.far',
    'subscriber-slow /queue/stream',
  ];
  t.same(await playMinute(batchOf(200)), [alarms.join()]);
  for (const name of ['/queue/near', '/queue/far']) {
    const { reasons } = (await site.ask(0, `GET /api/v1/explain?subject=${name}`)) as Explanation;
    t.match(reasons[0]!.text, /The backlog has grown by about \d+ messages in /);
  }
  await playMinute('');
  await playMinute('');
  // The link hands over about two minutes of work at once, which is longer than `alarmAfter`.
  const left = (await playMinute('')).filter((seen) => seen !== '' && seen !== 'link-stuck /queue/limited.far');
  t.same(left, [], 'the alarms end while the backlogs are worked off');
});
