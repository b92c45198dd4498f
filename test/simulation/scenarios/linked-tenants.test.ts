// The linked brokers of two virtual hosts state the same ids, series and numbers, by chance or on purpose.
import type { BrokerNode } from '@lockstep/node';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { helloAbilities } from '../../harness/imitated-branch.ts';
import { askAdminPort } from '../laws/admin-port.ts';
import { LawNode, stompPort } from '../laws/law-node.ts';
import { LawPeer } from '../laws/law-peer.ts';
import { operator, passcode, userEntry } from '../laws/run.ts';
import type { Headers, Run, Settings } from '../laws/run.ts';

const run: Run = { seed: 0, nodes: 1, file: {}, settings: { paris: {} }, clients: {}, steps: [] };
const hosts = ['shop', 'blog'];
const destinations = ['/queue/q', '/topic/t'];

/** The broker `paris` is the hub. Each tenant is a broker with the id `rome`, and names its link `hub`. */
class Tenants {
  readonly #world = new SimWorld('linked tenants');
  readonly #clients = this.#world.host('clients').start();
  readonly #nodes = new Map<string, LawNode>();
  #failure: unknown = null;
  #rounds = 0;

  static async start(...linked: readonly string[]): Promise<Tenants> {
    const tenants = new Tenants();
    await tenants.setUpHub();
    for (const name of linked) {
      await tenants.start(name);
      await tenants.link(name, name);
    }
    return tenants;
  }

  node(name: string): BrokerNode {
    return this.#nodes.get(name)!.node!;
  }

  get openLinks(): readonly string[] {
    const { details } = this.node('hub').services.nodeLinks;
    return details.flatMap(({ name, state }) => (state === 'open' ? [name] : [])).sort();
  }

  async start(name: string): Promise<void> {
    const onFailure = (error: unknown): void => void (this.#failure ??= error);
    const started = new LawNode(run, name === 'hub' ? 'paris' : 'rome', this.#world.host(name), null, onFailure);
    this.#nodes.set(name, started);
    await this.until(name, () => started.node?.readiness().ready === true && started.node.appliedSettings.isCaughtUp);
  }

  /** Starts the hub with an empty disk. */
  async setUpHub(): Promise<void> {
    this.#world.host('hub').replaceDisk();
    await this.start('hub');
    const users = [userEntry(operator), ...hosts.map((name) => ({ ...userEntry(name), link: true }))];
    await this.#configure('hub', { users, virtualHosts: hosts.map((name) => ({ name, groups: [`${name}s`] })) });
  }

  kill(name: string): void {
    this.#world.host(name).kill();
  }

  async link(tenant: string, host: string): Promise<void> {
    const login = { host, login: host, passcode: { secret: 'link' } };
    const links = [{ name: 'hub', uri: `tcp://hub:${stompPort}`, duplex: true, ...login }];
    await this.#configure(tenant, { users: [userEntry(operator)], links });
  }

  async connect(node: string, login: string, headers: Headers = {}): Promise<LawPeer> {
    const connect = () => this.#clients.network.connect({ host: node, port: stompPort }, 1000);
    const events = { step: 0, sent() {}, received() {} };
    const actor = { user: login, broker: 'paris', host: '/' } as const;
    const peer = new LawPeer(login, actor, await this.#world.simulation.run(connect), events);
    peer.send('CONNECT', { 'accept-version': '1.2', login, passcode, ...headers });
    await this.until('CONNECTED', () => peer.received[0]?.command === 'CONNECTED');
    return peer;
  }

  /** Sends a message of a queue and one of a topic in each direction. @throws Error if one is missing or comes twice */
  async exchange(tenant: string, host: string = tenant): Promise<void> {
    const body = `round ${++this.#rounds} of ${tenant}`;
    const peers = [await this.connect('hub', host, { host }), await this.connect(tenant, operator)] as const;
    for (const [from, to] of [peers, peers.toReversed()]) {
      for (const destination of destinations) to!.send('SUBSCRIBE', { id: destination, destination });
      await this.pass(6000);
      for (const destination of destinations) from!.send('SEND', { destination, persistent: 'true' }, body);
      await this.pass(1000);
      const bodies = to!.received.flatMap((frame) => (frame.command === 'MESSAGE' ? [frame.body] : []));
      if (bodies.join() !== [body, body].join()) throw new Error(`of ${body}, these have arrived: ${bodies.join()}`);
      to!.send('UNSUBSCRIBE', { id: destinations[0]! });
      to!.send('UNSUBSCRIBE', { id: destinations[1]! });
    }
    for (const peer of peers) peer.close();
  }

  /** Opens a link in `blog`, whose frames the test writes. */
  async stranger(hello: object): Promise<LawPeer> {
    const peer = await this.connect('hub', 'blog', { host: 'blog', 'lockstep-link': 'hub' });
    const self = { broker: 'eve', incarnation: 1, link: 'hub' };
    say(peer, { type: 'hello', ...self, sends: true, takes: true, ...helloAbilities, ...hello });
    return peer;
  }

  async pass(ms: number): Promise<void> {
    const { simulation } = this.#world;
    await simulation.runUntil(simulation.nowMs + ms);
    if (this.#failure !== null) throw this.#failure as Error;
  }

  async until(what: string, isReached: () => boolean): Promise<void> {
    for (let rounds = 0; !isReached(); rounds++) {
      if (rounds === 400) throw new Error(`waiting in vain for ${what}`);
      await this.pass(50);
    }
  }

  async #configure(name: string, document: Settings): Promise<void> {
    const request = { user: operator, route: 'POST /api/v1/settings', parameters: {}, query: {}, body: { document } };
    const { status, answer } = await askAdminPort(this.#world.simulation, this.#nodes.get(name)!, request);
    if (status !== 200) throw new Error(answer);
  }
}

function say(peer: LawPeer, message: object): void {
  peer.send('SEND', { destination: '/link' }, JSON.stringify(message));
}

function transfer(peer: LawPeer, series: Record<string, unknown>, number: number, headers: Headers): void {
  const text = ['incarnation', 'opened', 'broker', 'link'].map((key) => series[key]).join(' ');
  const head = { 'lockstep-series': text, 'lockstep-number': String(number), 'lockstep-settled': '0' };
  peer.send('SEND', { ...head, 'lockstep-timestamp': '1', 'lockstep-envelope': '2', ...headers }, 'forged');
}

const shopSeries = (tenants: Tenants) => tenants.node('shop').broker.replica.state.links.bound.get('hub')!.series;

t.test('brokers of two hosts can have the same id and the same name for their links', async (t) => {
  const tenants = await Tenants.start(...hosts);
  for (const tenant of hosts) await tenants.exchange(tenant);
  t.same(tenants.openLinks, ['rome/hub', 'rome/hub@blog']);

  for (const name of ['hub', 'shop']) tenants.kill(name);
  await tenants.start('hub');
  await tenants.exchange('blog');
  t.same(tenants.openLinks, ['rome/hub@blog'], 'a link keeps its name at the next master');
  await tenants.start('shop');
  await tenants.exchange('shop');
  t.equal(tenants.node('hub').services.nodeLinks.details.length, 2);
  const origins = tenants.node('blog').broker.replica.state.links.seen.values();
  t.same(
    Array.from(origins, ({ ranges }) => ranges),
    [[[1, 2]]],
    'the numbers in each host have no gaps',
  );
});

t.test('a broker cannot use up the numbers of a series in another host, or replace the series', async (t) => {
  const tenants = await Tenants.start('shop');
  await tenants.exchange('shop');
  const { id, last } = shopSeries(tenants);
  for (const series of [{ ...id }, { ...id, link: 'hub@shop' }, { ...id, opened: id.opened + 1000 }]) {
    const stranger = await tenants.stranger({});
    say(stranger, { type: 'locate', series, number: 1 });
    say(stranger, { type: 'begin', series });
    await tenants.pass(100);
    transfer(stranger, series, last + 1, { destination: '/queue/q' });
    await tenants.exchange('shop');
    t.match(stranger.received.find(({ body }) => body.includes('located'))?.body, '"id":null');
  }
  t.same(shopSeries(tenants).id, id);
});

t.test('a broker cannot make the topic messages of another host count as duplicates', async (t) => {
  const tenants = await Tenants.start('shop');
  await tenants.until('the link', () => tenants.openLinks.length > 0);
  const { origin } = tenants.node('shop').broker.replica.state.links;
  const stranger = await tenants.stranger({});
  const series = { broker: 'eve', link: 'hub', incarnation: 1, opened: 1 };
  say(stranger, { type: 'begin', series });
  await tenants.pass(100);
  for (const [i, stated] of [origin, `${origin}@shop`].entries())
    transfer(stranger, series, i + 1, { destination: '/topic/t', 'lockstep-origin': stated, 'lockstep-to': 'paris 1' });
  await tenants.exchange('shop');
  t.match(stranger.received.map(({ body }) => body).join(), '"upTo":2');
});

t.test('a broker leaves no incarnation behind that shuts out its namesake in another host', async (t) => {
  const tenants = await Tenants.start();
  const incarnation = 2 ** 52 + 1;
  const stranger = await tenants.stranger({ broker: 'rome', incarnation });
  const wants = [['/topic/t', { credit: null, durable: true, selectors: null }, [incarnation, 1, 1]]];
  const brokers = [{ broker: 'rome', ways: [{ path: ['rome'], wants }], unset: [] }];
  say(stranger, { type: 'demand', advert: { whole: true, brokers } });
  await tenants.pass(500);
  tenants.kill('hub');
  await tenants.start('hub');
  await tenants.start('shop');
  await tenants.link('shop', 'shop');
  await tenants.exchange('shop');
  t.same(tenants.openLinks, ['rome/hub']);
});

t.test('a broker cannot restart the links of other hosts again and again', async (t) => {
  const tenants = await Tenants.start();
  const { links } = tenants.node('hub').broker.replica.state;
  const incarnations = new Set<number>();
  for (let round = 1; round <= 20; round++) {
    const series = { broker: 'eve', link: 'hub', incarnation: 1, opened: 1 };
    say(await tenants.stranger({}), { type: 'begin', series, laterIncarnation: round * 2 ** 45 });
    await tenants.pass(500);
    incarnations.add(links.self.incarnation);
  }
  t.equal(incarnations.size, 4);
});

t.test('a broker cannot raise the incarnation so far that the links of other hosts fail after a restore', async (t) => {
  const tenants = await Tenants.start('shop');
  const series = { broker: 'eve', link: 'hub', incarnation: 1, opened: 1 };
  for (const laterIncarnation of [Number.MAX_SAFE_INTEGER, 2 ** 52]) {
    say(await tenants.stranger({}), { type: 'begin', series, laterIncarnation });
    await tenants.exchange('shop');
  }
  tenants.kill('hub');
  await tenants.setUpHub();
  await tenants.pass(6000);
  await tenants.exchange('shop');
  t.ok(tenants.node('hub').broker.replica.state.links.self.incarnation > 2 ** 52);
});

t.test('the backlog of a broker that is away is shown and discarded apart from that of its namesake', async (t) => {
  const tenants = await Tenants.start(...hosts);
  for (const tenant of hosts) {
    const subscriber = await tenants.connect(tenant, operator, { 'client-id': 'c' });
    subscriber.send('SUBSCRIBE', { id: '1', destination: '/topic/t', 'activemq.subscriptionName': 'n' });
  }
  await tenants.pass(2000);
  tenants.kill('shop');
  await tenants.pass(20_000);
  (await tenants.connect('hub', 'shop', { host: 'shop' })).send('SEND', { destination: '/topic/t' }, 'kept');
  await tenants.pass(500);
  const { services, broker } = tenants.node('hub');
  t.match(services.nodeLinks.awayBacklogs, [{ broker: 'rome', durableSubscriptions: 1, messages: 1 }]);
  services.nodeLinks.discardBacklog('rome', 'shop');
  await tenants.pass(500);
  const { interests } = broker.replica.state.links;
  const forwards = [...broker.replica.linkRecovery.topicMessages()];
  t.same([hosts.map((host) => interests.brokersFor(`/topic@${host}/t`)), forwards.length], [[[], ['rome']], 0]);
});

t.test('a discard hits one of two brokers with the same id, and no more messages than were confirmed', async (t) => {
  const tenants = await Tenants.start(...hosts);
  for (const tenant of hosts) {
    const subscriber = await tenants.connect(tenant, operator, { 'client-id': 'c' });
    subscriber.send('SUBSCRIBE', { id: '1', destination: '/topic/t', 'activemq.subscriptionName': 'n' });
  }
  await tenants.pass(2000);
  for (const tenant of hosts) tenants.kill(tenant);
  await tenants.pass(20_000);
  for (const host of hosts) (await tenants.connect('hub', host, { host })).send('SEND', { destination: '/topic/t' });
  await tenants.pass(500);
  const { backlogs } = tenants.node('hub').services;
  const discard = async (host?: string, messagesMax?: number): Promise<unknown> => {
    const outcome = backlogs.discard('rome', host, messagesMax);
    await tenants.pass(500);
    return outcome;
  };
  t.match(await discard(), { why: 'not-found', reason: /use --host \w+ or --host \w+$/ });
  t.match(await discard('shop', 0), { why: 'outdated' });
  t.same(await discard('shop', 1), { done: true, messages: 1 });
  t.match(backlogs.local, {
    length: 1,
    0: { broker: 'rome', localHost: 'blog', durableSubscriptions: 1, messages: 1 },
  });
});

t.test('a link can change its host, and change it back', async (t) => {
  const tenants = await Tenants.start('shop');
  for (const host of ['shop', 'blog', 'shop']) {
    await tenants.link('shop', host);
    await tenants.exchange('shop', host);
    t.match(tenants.node('hub').services.links.local, [{ name: 'rome/hub', state: 'open', localHost: host }]);
  }
});
