import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { EventFeed } from '../../src/watch/event-feed.ts';

t.test('each source is read once a second for all subscribers, and changes are published', async (t) => {
  const world = new SimWorld(1);
  const pass = (ms: number): Promise<boolean> => world.simulation.runUntil(world.simulation.nowMs + ms);
  let [reads, stuckReads, state] = [0, 0, 'up'];
  const stuck = new Promise<null>(() => {});
  const feed = new EventFeed(world.host('a').start().clock, [
    { event: 'figures', always: true, read: async () => ({ reads: ++reads }) },
    { event: 'links', always: false, read: async () => ({ state }) },
    {
      event: 'alarms',
      always: false,
      read: () => {
        stuckReads++;
        return stuck;
      },
    },
  ]);
  const events: string[] = [];
  await pass(5000);
  t.equal(reads, 0, 'no source is read without subscribers');

  const end = feed.subscribe((event, text) => events.push(`${event} ${text}`));
  await pass(10);
  t.same(events.splice(0), ['figures {"reads":1}', 'links {"state":"up"}']);
  await pass(1000);
  t.same(events.splice(0), ['figures {"reads":2}'], 'the unchanged event is not repeated');

  const late: string[] = [];
  const endLate = feed.subscribe((event) => late.push(event));
  t.same(late, ['figures', 'links'], 'a new subscriber gets the latest events');
  state = 'down';
  await pass(1000);
  t.same(events.splice(0), ['figures {"reads":3}', 'links {"state":"down"}']);
  t.equal(stuckReads, 1, 'a source is not read again before it has answered');

  end();
  endLate();
  await pass(5000);
  t.equal(reads, 3);
});
