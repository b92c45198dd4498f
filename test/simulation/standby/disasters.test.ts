/** Disasters in which the obvious next step must neither lose nor double a message. */
import { defaultPolicyOf } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { Drill, marked, numbered, sends, startLinked } from './drill.ts';
import { destinations } from './two-sites.ts';
import type { SiteNode } from './two-sites.ts';

const fromFirst = { 'x-stream-offset': 'first' };

t.test('the stream of a linked broker marks a message that comes again from the lost site', async (t) => {
  const drill = await Drill.open({ acceptsLinks: true });
  const { sites } = drill;
  await startLinked(drill, 'far');
  const received: string[] = [];
  const { say } = await drill.connect({ id: 'far' as NodeId }, received);
  say([['SUBSCRIBE', { id: '0', destination: '/topic/history', 'activemq.subscriptionName': 'demand' }]]);
  await sites.pass(500);
  sites.cutLine();
  await drill.say(...sends('/topic/history', ['confirmed'], { persistent: 'true' }));
  await sites.pass(1500);
  sites.world.wires.cutOneWay('far', 'a');
  await drill.say(...sends('/topic/history', ['in transfer'], { persistent: 'true' }));
  await drill.reconcile(await drill.takeOver());
  await drill.say(...sends('/topic/history', ['last'], { persistent: 'true' }));
  await sites.until('the last message', () => received.includes('last'), 20_000);
  const read: string[] = [];
  (await drill.connect({ id: 'far' as NodeId }, read, 'reader')).say([
    ['SUBSCRIBE', { id: '0', destination: '/topic/history', ...fromFirst }],
  ]);
  await sites.until('the stream', () => read.includes('last'), 5000);
  t.same(read, ['confirmed', 'in transfer', 'in transfer*', 'last']);
});

t.test('the messages of a topic whose retention a takeover has undone wait for their policy', async (t) => {
  const drill = await Drill.open();
  const { sites } = drill;
  const [, d] = sites.all as [SiteNode, SiteNode];
  const restart = async (policies: typeof destinations): Promise<void> => {
    sites.destinations = policies;
    sites.kill(d);
    sites.start(d);
    await sites.until('the restart', () => d.node !== null);
  };
  await restart({ ...destinations, policyOf: defaultPolicyOf });
  sites.cutLine();
  await drill.say(...sends('/topic/history', numbered('m', 3)));
  const files = await drill.takeOver();
  t.match((await drill.reconcile(files)).error, /retained messages of \/topic\/history, and the broker has no policy/);
  t.match((await drill.reconcile(files, { partial: true })).text, /left out: 3 messages/);
  await restart(destinations);
  await sites.until('a master', () => sites.master !== null);
  t.match((await drill.reconcile(files)).text, /^3 messages imported/);
  t.same(await drill.take('/topic/history', fromFirst), marked(numbered('m', 3)));
});

t.test('all messages of a first site that was founded anew come back', async (t) => {
  const drill = await Drill.open();
  const { sites, master } = drill;
  await drill.say(...sends('/queue/q', numbered('old', 20)));
  sites.cutLine();
  sites.kill(master);
  master.host.replaceDisk();
  sites.start(master);
  await drill.say(...sends('/queue/q', numbered('new', 5)));
  const files = await drill.takeOver();
  t.match((await drill.reconcile(files)).text, /^5 messages imported/);
  t.match((await drill.reconcile(files)).text, /^0 messages imported/);
  t.same(await drill.take('/queue/q'), marked([...numbered('old', 20), ...numbered('new', 5)]));
});
