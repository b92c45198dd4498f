/** Disasters in which the obvious next step must neither lose nor double a message. */
import { reconcile, recoverDisk, rejoinDisk, restoreIntoBroker } from '@lockstep/cli/offline';
import { defaultPolicyOf } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { Drill, marked, numbered, sends, startLinked } from './drill.ts';
import { dataDirectory } from './operator.ts';
import type { Output } from './operator.ts';
import { alarmsOf } from './site-faults.ts';
import { destinations, roleOf } from './two-sites.ts';
import type { SiteNode } from './two-sites.ts';

const fromFirst = { 'x-stream-offset': 'first' };

function remedyOf({ node }: SiteNode, code: string): string {
  return node?.services.alarms.local.find((alarm) => alarm.code === code)?.remedy ?? '';
}

function foldersOf({ host }: SiteNode): readonly string[] {
  return host.device.list('.').filter((name) => name.startsWith('replaced-'));
}

/** Waits until the node has set its data aside, and brings its messages back. */
async function restoreFolder({ sites, operator }: Drill, one: SiteNode): Promise<string> {
  await sites.until('the alarm', () => remedyOf(one, 'replaced').includes('delete the folder'), 20_000);
  const sources = foldersOf(one).map((folder) => `${dataDirectory}/${folder}`);
  return operator.require('reconcile', one.host, (ports) => reconcile(sources, { yes: true }, ports));
}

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

t.test('after a takeover, only the operator can tell a site that was founded anew from another broker', async (t) => {
  const drill = await Drill.open();
  const { sites, operator, master } = drill;
  sites.cutLine();
  sites.kill(master);
  master.host.replaceDisk();
  sites.start(master);
  await drill.say(...sends('/queue/q', ['new']));
  await drill.takeOver([]);
  const restore = (flags: object): Promise<Output> =>
    operator.run(master.host, (ports) => restoreIntoBroker([dataDirectory], { yes: true, ...flags }, ports));
  t.match((await restore({})).error, /no history in common.*`lockstep import`.*`--from-entry 1`/);
  t.match((await restore({ fromEntry: '1' })).text, /^1 message imported/);
  await sites.addStandby([master]);
  t.match(await restoreFolder(drill, master), /^0 messages imported/);
});

t.test('an empty first site founds no broker beside its standby member, which reports one that has', async (t) => {
  const drill = await Drill.open();
  const { sites } = drill;
  const [a, d] = sites.all as [SiteNode, SiteNode];
  await drill.say(...sends('/queue/q', ['old']));
  sites.kill(a);
  a.host.replaceDisk();
  sites.start(a);
  await sites.until('the alarm', () => remedyOf(a, 'no-majority').includes('`lockstep takeover` at d'), 10_000);
  t.equal(a.node!.logStatus().clusterId, null);

  sites.cutLine();
  sites.kill(a);
  sites.start(a);
  await drill.say(...sends('/queue/q', ['new']));
  sites.world.wires.healAll();
  await sites.until('the alarm', () => remedyOf(d, 'two-takeovers').includes('`lockstep takeover` here'), 20_000);
  await drill.promoteStandby();
  await sites.addStandby();
  t.match(await restoreFolder(drill, a), /^1 message imported/);
  t.same(await drill.take('/queue/q'), marked(['old', 'new']));
});

t.test('a node that returns after a recovery names `restore`, and keeps its data when it is added', async (t) => {
  const drill = await Drill.open({ sizes: [3, 0] });
  const { sites, operator, master } = drill;
  const survivor = sites.active.find((one) => one !== master)!;
  sites.kill(survivor);
  await drill.say(...sends('/queue/q', ['only there']));
  for (const one of sites.active) sites.kill(one);
  sites.start(survivor);
  await sites.until('the alarm', () => remedyOf(survivor, 'no-majority').includes('`lockstep restore DATA`'), 10_000);
  sites.kill(survivor);
  await operator.require('recover', survivor.host, ({ print }, { disk, clock, random, network }) =>
    recoverDisk(dataDirectory, { yes: true }, { disk, clock, random, network, print, keep: async () => {} }),
  );
  const others = sites.active.filter((one) => one !== survivor);
  [sites.active, sites.standby] = [[survivor], [master]];
  for (const one of [survivor, ...others]) sites.start(one);
  await sites.until('the alarm', () => remedyOf(master, 'two-takeovers').includes('lockstep restore DATA'), 10_000);
  await sites.until('the former majority to serve', () => others.some((one) => roleOf(one) === 'master'));
  await sites.pass(3000);
  t.same(foldersOf(survivor), [], 'the former cluster cannot make the recovered node yield');
  for (const one of others) if (one !== master) sites.kill(one);
  const address = { host: master.id, port: 61619 };
  const addition = { type: 'add', id: master.id, address, witness: false, standby: true } as const;
  await sites.settle('the addition', sites.master!.changeMembers(addition));
  await sites.pass(10_000);
  t.same([sites.master!.log.isMember(master.id), foldersOf(master)], [true, []], 'the recovery may be a rehearsal');
  sites.kill(master);
  const source = await operator.keepDirectory('former', master.host);
  t.match((await drill.reconcile([source])).text, /^1 message imported/);
  t.same(await drill.take('/queue/q'), marked(['only there']));
});

for (const isFetched of [true, false])
  t.test(`a takeover keeps the later entries of a witness ${isFetched ? 'in the log' : 'in a folder'}`, async (t) => {
    const drill = await Drill.open({ sizes: [1, 3], hasWitnesses: true, logSizes: { snapshotBytes: 1 << 20 } });
    const { sites } = drill;
    const [a, d, e, f] = sites.all as [SiteNode, SiteNode, SiteNode, SiteNode];
    for (const { id } of [d, e]) sites.world.wires.cut('a', id);
    // The leader of a takeover fetches a donor's entries only up to the next change of the members.
    if (!isFetched) await sites.settle('a change', a.node!.log.members.change({ addresses: { e: 'e:61619' } }));
    const bodies = [...numbered('m', 10), 'x'.repeat(700_000)];
    await drill.say(...sends('/queue/q', bodies));
    await sites.until('the witness', () => f.node!.log.raft!.persistedIndex === a.node!.log.raft!.commitIndex);
    sites.kill(a);
    const result = await drill.promoteStandby();
    t.same(result?.done === true && result.ahead, isFetched ? [] : ['f']);
    if (!isFetched) t.match(await restoreFolder(drill, f), /^11 messages imported/);
    await sites.until('three voters', () => sites.master?.log.raft!.configuration.voters.length === 3);
    t.same(foldersOf(f).length, isFetched ? 0 : 1);
    const received: string[] = [];
    (await drill.connect(drill.master, received)).say([['SUBSCRIBE', { id: '0', destination: '/queue/q' }]]);
    await sites.until('the messages', () => received.length === bodies.length);
    t.ok(received.join() === marked(bodies).join());
  });

t.test('a witness becomes a member only as one', async (t) => {
  const drill = await Drill.open({ sizes: [3, 1], hasWitnesses: true });
  const { sites, operator } = drill;
  const c = sites.active[2]!;
  await drill.takeOver();
  const again = await operator.require('rejoin', c.host, (ports, { disk }) =>
    rejoinDisk(dataDirectory, `${dataDirectory}/again.jsonl`, {}, ports, (change) => change(disk)),
  );
  t.match(again, '`lockstep members add c=HOST:PORT --standby --witness`');
  const add = { type: 'add', id: c.id, address: { host: 'c', port: 61619 }, witness: false, standby: true } as const;
  t.match(await sites.settle('the addition', sites.master!.changeMembers(add)), { done: true }, 'while it is down');
  sites.start(c);
  await sites.pass(3000);
  t.equal(c.node!.logStatus().clusterId, null);
  t.match(sites.master!.logStatus().members[0], { id: 'c', obstacle: /it runs as a witness/ });
  await sites.settle('the removal', sites.master!.changeMembers({ type: 'remove', id: c.id }));
  t.match(await sites.settle('the addition', sites.master!.changeMembers(add)), { reason: /it runs as a witness/ });
  await sites.addStandby([c]);
});

t.test('a start finishes a `rejoin` that was killed while it moved the files', async (t) => {
  const drill = await Drill.open();
  const { sites, operator, master: a } = drill;
  sites.cutLine();
  await drill.say(...sends('/queue/q', ['m']));
  await drill.takeOver([]);
  const fromEntry = `${sites.master!.status().takeover!.position + 1}`;
  const rejoin = (isKilled: boolean): Promise<string> =>
    operator.require('rejoin', a.host, (ports, { disk }) => {
      const rename: typeof disk.rename = (from, to) =>
        isKilled && from === 'journal'
          ? disk.rename(from, to).then(() => Promise.reject(killed))
          : disk.rename(from, to);
      const dying = new Proxy(disk, {
        get: (_, key: 'list') => ((key as string) === 'rename' ? rename : disk[key].bind(disk)),
      });
      return rejoinDisk(dataDirectory, `${dataDirectory}/a.jsonl`, { fromEntry }, ports, (change) => change(dying));
    });
  const killed = new Error('killed');
  await t.rejects(rejoin(true), killed);
  sites.start(a);
  await sites.until('the start', () => a.node !== null);
  sites.kill(a);
  t.match(await rejoin(false), /the data is already in/);
  const sources = foldersOf(a).map((folder) => `${dataDirectory}/${folder}`);
  t.match(await operator.require('reconcile', a.host, (ports) => reconcile(sources, {}, ports)), /^1 message would/);
  await sites.addStandby();
  t.same(alarmsOf(a), []);
});

t.test('a voter that has missed a planned switch follows the takeover after it', async (t) => {
  const drill = await Drill.open({ sizes: [3, 1] });
  const { sites } = drill;
  const [, , c, d] = sites.all as [SiteNode, SiteNode, SiteNode, SiteNode];
  sites.kill(c);
  await drill.say(...sends('/queue/q', ['before']));
  sites.exchangeSites();
  while (sites.master === null)
    await sites.settle('the switch', d.node!.takeOver({ planned: true, confirmed: true, without: [] }));
  await drill.say(...sends('/queue/q', ['after']));
  await sites.pass(1000);
  sites.kill(d);
  sites.start(c);
  await sites.pass(1000);
  const refusal = await sites.settle(
    'the preview',
    c.node!.takeOver({ planned: false, confirmed: false, without: [] }),
  );
  t.match(refusal, { reason: /has missed the switch.*name the admin port of another one/ });
  t.match(await drill.promoteStandby(), { members: ['a', 'b', 'c'] });
  await sites.until('three voters', () => sites.master?.log.raft!.configuration.voters.length === 3);
  t.same(await drill.take('/queue/q'), marked(['before', 'after']));
});

t.test(
  'a reader that has outlasted the restart of the master resumes with its origin, and without a gap',
  async (t) => {
    const drill = await Drill.open({ sizes: [2, 0] });
    const { sites, master } = drill;
    const slave = sites.active.find((one) => one !== master)!;
    await drill.say(...sends('/topic/history', ['before']));
    const { offsets } = slave.node!.broker.replica.state.messages.streams;
    const origin = offsets.currentOrigin;
    // With the longer log, the master is elected again.
    const { say } = await drill.connect(master, [], 'other');
    sites.world.wires.cut(master.id, slave.id);
    say(sends('/queue/q', ['unconfirmed']));
    await sites.pass(100);
    sites.kill(master);
    sites.world.wires.breakConnections(master.id, slave.id);
    sites.world.wires.healAll();
    sites.start(master);
    await drill.say(...sends('/topic/history', ['read']));
    t.not(offsets.currentOrigin, origin);
    const offset = `offset=${sites.master!.applied + 1}`;
    await drill.say(...sends('/topic/history', ['next']));
    t.same(await drill.take('/topic/history', { 'x-stream-offset': offset, 'x-stream-origin': origin }), ['next']);
  },
);
