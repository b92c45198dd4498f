import type { NodeId } from '@lockstep/kernel';
import type { TakeoverResult } from '@lockstep/raft-log';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { bodyText, SimClient } from '../sim-client.ts';
import { runStandbySeed } from './run-standby-seed.ts';
import { roleOf, TwoSites } from './two-sites.ts';
import type { SiteNode, SitesOptions } from './two-sites.ts';

async function open(sizes: SitesOptions['sizes'], latencyMs = 50): Promise<TwoSites> {
  const sites = new TwoSites({ seed: 'scripted', sizes, latencyMs });
  await sites.open();
  return sites;
}

async function takeOver(
  sites: TwoSites,
  { node }: SiteNode,
  ...flags: readonly string[]
): Promise<TakeoverResult | null> {
  const without = flags.filter((flag) => !flag.startsWith('--')) as NodeId[];
  return sites.settle(
    'the takeover',
    node!.takeOver({ confirmed: flags.includes('--yes'), planned: flags.includes('--planned'), without }),
  );
}

const alarmsOf = ({ node }: SiteNode): readonly string[] => node?.services.alarms.local.map(({ code }) => code) ?? [];

/** Sends these bodies one after the other, and returns the longest time until a RECEIPT. */
async function send(sites: TwoSites, destination: string, bodies: readonly string[]): Promise<number> {
  const { simulation } = sites.world;
  const times: number[] = [];
  let sentMs = 0;
  const next = (client: SimClient): void => {
    sentMs = simulation.nowMs;
    if (times.length < bodies.length)
      client.send('SEND', Object.entries({ destination, receipt: 'r' }), bodies[times.length]);
  };
  const client = new SimClient('producer', sites.world.host('clients').start(), sites.addresses, {
    connected: next,
    frame: () => {
      times.push(simulation.nowMs - sentMs);
      next(client);
    },
    disconnected() {},
  });
  await sites.until('the receipts', () => times.length === bodies.length);
  client.stop();
  return Math.max(...times);
}

t.test('every rule holds for every seed', async (t) => {
  for (const seed of isShortRun
    ? [1, 2]
    : [
        1, 2, 28, 68, 222, 233, 70_595, 70_774, 66_400_280, 66_600_465, 66_700_470, 71_011_034, 271_425_175,
        901_098_112, 901_098_168, 937_580_117, 937_580_220,
      ]) {
    const { violation } = await runStandbySeed({ seed });
    t.equal(violation, null, `replay: pnpm simulate --standby --seed ${seed} --log`);
  }
});

t.test('topic messages neither wait for a standby member nor go through the log because of it', async (t) => {
  const sites = await open([1, 1], 200);
  const lastIndex = (): number => sites.master!.status().lastIndex;
  for (const state of ['up', 'down']) {
    if (state === 'down') sites.kill(sites.standby[0]!);
    await sites.pass(1000);
    const before = lastIndex();
    t.ok((await send(sites, '/topic/t', Array<string>(20).fill('x'))) < 200, `it is ${state}`);
    t.ok(lastIndex() - before < 10, `it is ${state}`);
  }
});

t.test('both sides report the lag of a standby member that is cut off', async (t) => {
  const sites = await open([1, 1]);
  const [a, d] = sites.all as [SiteNode, SiteNode];
  const lag = (): number => a.node!.status().members[1]!.lagSeconds!;
  t.equal(a.node!.status().failover, 'failover:(tcp://a:61613,tcp://d:61613)');
  sites.cutLine();
  await send(sites, '/queue/q', ['x']);
  await sites.pass(20_000);
  t.same([Math.round(lag() / 10), alarmsOf(a), alarmsOf(d)], [2, ['member-down'], []]);
  await sites.until('the alarms', () => [a, d].every((one) => alarmsOf(one).includes('standby-behind')));
  sites.world.wires.healAll();
  await sites.until('their end', () => lag() === 0 && alarmsOf(a).length + alarmsOf(d).length === 0);
});

t.test('a takeover is refused while it would make two brokers, and chooses the longest log', async (t) => {
  const sites = await open([1, 2]);
  const [a, d, e] = sites.all as [SiteNode, SiteNode, SiteNode];
  t.match(await takeOver(sites, a, '--yes'), { reason: /^node a is not a standby member: .* d or e/ });
  sites.world.wires.cut('a', 'd');
  await send(sites, '/queue/q', ['only at e']);
  await sites.pass(4000);
  t.match(await takeOver(sites, d, '--yes'), { reason: /^the first site still answers \(a\)/ }, 'e still hears it');
  sites.kill(a);
  sites.kill(e);
  t.match(await takeOver(sites, d, '--yes'), { reason: /add `--without e`$/ });
  sites.start(e);
  await sites.pass(4000);
  t.match(await takeOver(sites, d, '--yes', 'e'), { reason: /^node e answers/ });
  t.match(await takeOver(sites, d, '--yes', '--planned'), { reason: /^the first site does not answer/ });
  t.match(await takeOver(sites, d), { done: true, leader: 'e', reachedMs: Number });
  t.same([roleOf(d), roleOf(e)], ['standby', 'standby'], 'a dry run changes nothing');
  const both = [d, e].map(async ({ node }) => node!.takeOver({ confirmed: true, planned: false, without: [] }));
  t.match(
    await sites.settle('both commands', Promise.all(both)),
    [{ leader: 'e' }, { leader: 'e' }],
    'two operators make one takeover',
  );
  t.equal(e.node!.status().takeover?.number, 1);
  t.match(await takeOver(sites, e, '--yes'), { reason: /^node e is not a standby member/ });
});

t.test('a message whose first consumer came after the position is marked', async (t) => {
  const sites = await open([1, 1]);
  const [a, d] = sites.all as [SiteNode, SiteNode];
  await send(sites, '/queue/q', ['x']);
  await sites.pass(1000);
  sites.cutLine();
  const received: string[] = [];
  new SimClient('consumer', sites.world.host('clients').start(), sites.addresses, {
    connected: (client) => client.send('SUBSCRIBE', Object.entries({ id: '0', destination: '/queue/q' })),
    frame: (_client, frame) => void received.push(`${bodyText(frame)} ${frame.header('redelivered') === 'true'}`),
    disconnected() {},
  });
  await sites.until('the first delivery', () => received.length === 1);
  sites.kill(a);
  await takeOver(sites, d, '--yes');
  await sites.until('the second delivery', () => received.length === 2);
  t.same(received, ['x false', 'x true']);
});

t.test('a standby member with an empty disk does not take over', async (t) => {
  const sites = await open([1, 2]);
  const [a, d, e] = sites.all as [SiteNode, SiteNode, SiteNode];
  for (const one of [a, d]) sites.kill(one);
  d.host.replaceDisk();
  sites.start(d);
  await sites.pass(4000);
  t.match(await takeOver(sites, d, '--yes'), { done: false });
  sites.kill(d);
  t.match(await takeOver(sites, e, '--yes', 'd'), { done: true, leader: 'e', members: ['e'] });
});

t.test('two takeovers of one site raise an alarm at both', async (t) => {
  const sites = await open([1, 2]);
  const [a, d, e] = sites.all as [SiteNode, SiteNode, SiteNode];
  sites.kill(a);
  sites.world.wires.cut('d', 'e');
  await sites.pass(4000);
  t.match(
    [await takeOver(sites, d, '--yes', 'e'), await takeOver(sites, e, '--yes', 'd')],
    [{ leader: 'd' }, { leader: 'e' }],
  );
  sites.world.wires.healAll();
  await sites.until('both alarms', () => [d, e].every((one) => alarmsOf(one).includes('two-takeovers')));
});

t.test('one node that hears of the takeover tells the others of its site', async (t) => {
  const sites = await open([3, 1]);
  const d = sites.standby[0]!;
  sites.cutLine();
  await sites.pass(4000);
  t.match(await takeOver(sites, d, '--yes'), { done: true });
  t.ok(sites.master, 'the site that is cut off still serves');
  let receipts = 0;
  const next = (client: SimClient): void => {
    for (const destination of ['/topic/t', '/queue/q'])
      client.send('SEND', Object.entries({ destination, receipt: destination }), 'x');
  };
  for (const address of sites.addresses.slice(0, 3))
    new SimClient(address.host, sites.world.host('clients').start(), [address], {
      connected: next,
      frame: (client, frame) => {
        if (frame.command === 'RECEIPT') receipts++;
        if (frame.header('receipt-id') === '/queue/q') next(client);
      },
      disconnected() {},
    });
  await sites.until('receipts', () => receipts > 20);
  sites.world.wires.heal('c', 'd');
  await sites.until('the alarms', () => sites.active.every((one) => alarmsOf(one).join() === 'replaced'));
  const before = receipts;
  await sites.pass(8000);
  t.equal(receipts, before, 'none of them gives another receipt');
});

t.test('a restarted site serves after 5 s if no standby member answers', async (t) => {
  const sites = await open([3, 1]);
  for (const one of sites.all) sites.kill(one);
  for (const one of sites.active) sites.start(one);
  await sites.pass(4000);
  for (const { node } of sites.active)
    t.match(node!.readiness(), { ready: false, reason: /^this node asks d whether/ });
  await sites.until('the site to serve', () => sites.active.every(({ node }) => node!.readiness().ready), 3000);
});

t.test('a node that restarts beside a serving master does not wait for a standby member', async (t) => {
  const sites = await open([3, 1]);
  sites.kill(sites.standby[0]!);
  const slave = sites.active.find((one) => roleOf(one) === 'slave')!;
  sites.kill(slave);
  sites.start(slave);
  await sites.pass(2000);
  t.match(slave.node!.readiness(), { ready: true });
  t.match(await sites.settle('the transfer', sites.master!.transfer(slave.id)), { done: true });
  t.ok((await send(sites, '/queue/q', ['x'])) < 1000);
});

t.test('a restarted standby member counts the time before its start as lag', async (t) => {
  const sites = await open([1, 1]);
  const [a, d] = sites.all as [SiteNode, SiteNode];
  await sites.pass(1000);
  for (const one of [a, d]) sites.kill(one);
  await sites.pass(40_000);
  sites.start(d);
  await sites.until('the alarm', () => alarmsOf(d).includes('standby-behind'), 5000);
  t.ok(d.node!.status().members[1]!.lagSeconds! >= 40);
  sites.start(a);
  await sites.until('its end', () => alarmsOf(d).length === 0);
});

t.test('a member that has missed the addition of another one does not leave it out', async (t) => {
  const sites = new TwoSites({ seed: 'scripted', sizes: [1, 3], latencyMs: 50 });
  const [a, d, e, f] = sites.all as [SiteNode, SiteNode, SiteNode, SiteNode];
  sites.standby = [d, e];
  await sites.open();
  await sites.pass(1000);
  sites.kill(d);
  sites.standby = [d, e, f];
  await sites.addStandby([f]);
  await sites.pass(1000);
  sites.kill(e);
  await send(sites, '/queue/q', ['only at f']);
  await sites.pass(1000);
  sites.kill(a);
  for (const one of [d, e]) sites.start(one);
  await sites.pass(4000);
  t.match(await takeOver(sites, d, '--yes'), { reason: /^node e knows of the standby members f, .* at e$/ });
  t.match(await takeOver(sites, e, '--yes'), { done: true, leader: 'f', members: ['d', 'e', 'f'] });
});

t.test('a standby member keeps its role at a new address, and can be removed or promoted', async (t) => {
  const sites = await open([1, 2]);
  const [a, d, e] = sites.all as [SiteNode, SiteNode, SiteNode];
  const change = async (request: Parameters<NonNullable<SiteNode['node']>['changeMembers']>[0]): Promise<unknown> =>
    sites.settle('the change', a.node!.changeMembers(request));
  const moved = { type: 'add', id: e.id, address: { host: 'e', port: 1 }, witness: false } as const;
  t.match(await change(moved), { done: false, reason: /it answers/ });
  sites.kill(e);
  t.match(await change(moved), { done: true });
  t.match(await change({ ...moved, address: { host: 'e', port: 2 }, standby: true }), { done: true });
  t.same(a.node!.log.raft!.configuration.standby, ['d', 'e']);
  await change({ type: 'remove', id: e.id });
  await change({ type: 'promote', id: d.id });
  await sites.until('d to serve', () => roleOf(d) === 'slave' && d.node!.readiness().ready);
  t.equal(a.node!.log.raft!.configuration.standby, undefined);
});
