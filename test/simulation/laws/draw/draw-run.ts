import { SimRandom } from '@lockstep/testkit';

import { drawRepeatingRun, isRepeating } from '../bounds/draw-repetition.ts';
import { goneAfterMs } from '../rights/leftovers.ts';
import { entriesOf, meaningsOf, Rights } from '../rights/reference.ts';
import { groupOf, linkUser, nodeNames, operator, sections, fuzzUsers } from '../run.ts';
import type { BrokerName, Client, Entry, FrameStep, Headers, OrdinaryClients, RequestStep, Run, Step } from '../run.ts';
import { drawQuestions } from './draw-questions.ts';
import { SettingsDraw } from './draw-settings.ts';
import { Swarm } from './swarm.ts';
import { routeTable } from './tables.ts';

/** `drawn` gets the entries of the tables that the run uses. `forms`: see `Swarm`. */
export function drawRun(seed: number, drawn?: Set<string>, forms?: readonly string[]): Run {
  const swarm = new Swarm(new SimRandom(`laws ${seed}`), forms);
  const run = isRepeating(seed) && forms === undefined ? drawRepeatingRun(seed, swarm) : new RunDraw(seed, swarm).run;
  for (const entry of swarm.drawn) drawn?.add(entry);
  return run;
}

class RunDraw {
  readonly run: Run;
  readonly #seed: number;
  readonly #swarm: Swarm;
  readonly #random: SimRandom;
  readonly #entries: SettingsDraw;
  readonly #brokers: readonly BrokerName[];
  readonly #routes: readonly string[];
  readonly #steps: Step[] = [];
  #link: { readonly from: BrokerName; readonly entry: Entry } | null = null;

  constructor(seed: number, swarm: Swarm) {
    const { random } = swarm;
    this.#seed = seed;
    this.#swarm = swarm;
    this.#random = random;
    this.#entries = new SettingsDraw(swarm);
    this.#brokers = random.chance(swarm.hosts.length > 0 ? 0.4 : 0.12) ? ['paris', 'rome'] : ['paris'];
    this.#routes = swarm.some(routeTable, random.pick([3, 10, 30]));
    const nodes = random.chance(0.08) ? 3 : 1;
    const settings = this.#drawSettings(nodes);
    const ordinary = random.chance(this.#link === null ? 0.3 : 0.7) && { ordinary: this.#drawOrdinary(settings) };
    const clients = this.#drawClients(settings);
    this.run = { seed, nodes, file: this.#entries.file(), settings, clients, ...ordinary, steps: this.#steps };
    this.#drawSteps();
  }

  #drawSettings(nodes: number): Run['settings'] {
    const shared = this.#entries.settings();
    if (this.#brokers.length === 1) return { paris: shared };
    const [from, to] = this.#swarm.some(this.#brokers, 2) as [BrokerName, BrokerName];
    this.#link = { from, entry: this.#entries.link(nodeNames({ nodes }, to)) };
    return { paris: shared, rome: shared, [from]: { ...shared, links: [this.#link.entry] } };
  }

  #drawOrdinary({ paris }: Run['settings']): OrdinaryClients {
    const random = this.#random;
    const name = random.pick(this.#swarm.names);
    const { localHost, host, duplex, include, exclude } = this.#link?.entry ?? {};
    const [here, there] = (this.#link?.from === 'paris' ? [localHost, host] : [host, localHost]) as string[];
    const hosts = { paris: here ?? random.pick(['/', ...this.#swarm.hosts]), rome: there ?? '/' };
    const isOpen =
      (this.#link?.from === 'paris' || duplex === true) &&
      (include ?? exclude) === undefined &&
      // The messages of a queue that collects topics stay at their broker.
      !paris.destinations?.some((one) => 'topics' in one && one['match'] === `/queue/${name}`) &&
      new Rights(paris, linkUser).mayEnter(host as string) &&
      !paris.virtualHosts?.some((one) => 'maxBytes' in one || 'maxConnections' in one);
    const kind = isOpen ? 'queue' : random.pick(['queue', 'queue', 'stream', 'topic'] as const);
    const spellings =
      kind === 'topic'
        ? [`/topic/${name}`, `/exchange/amq.topic/${name}`]
        : [`/queue/${name}`, name, `/amq/queue/${name}`, `${name}::${name}`];
    return {
      kind,
      name,
      hosts,
      consumerAt: isOpen ? 'rome' : 'paris',
      writers: fuzzUsers.filter(() => random.chance(0.3)).map(groupOf),
      sendsTo: random.pick(spellings),
      subscribesTo: random.pick(spellings.slice(0, 3)),
      causeRefusals: this.#swarm.hasHeader('on-refusal') || this.#seed % 3 === 0,
    };
  }

  #drawClients({ paris }: Run['settings']): Run['clients'] {
    const random = this.#random;
    const hosts = ['/', ...this.#swarm.hosts];
    const busy = random.pick(hosts);
    const draw = (user: string): Client => {
      const own = hosts.filter((host) => new Rights(paris, user).mayEnter(host));
      const host = random.pick(
        own.length > 0 && random.chance(0.9) ? (own.includes(busy) ? [busy, busy, ...own] : own) : hosts,
      );
      const headers = { ...this.#swarm.headers('CONNECT'), ...(host !== '/' && { host }) };
      return { user, broker: random.pick(this.#brokers), node: random.below(3), headers };
    };
    return Object.fromEntries(fuzzUsers.flatMap((user) => [1, 2, 3].map((n) => [`${user}${n}`, draw(user)])));
  }

  #drawSteps(): void {
    const random = this.#random;
    const names = Object.keys(this.run.clients);
    const often = (weight: number, chance: number): number => (random.chance(chance) ? weight : 0);
    const ofOrdinary = this.run.ordinary === undefined ? 0 : 1;
    const frame = (command: FrameStep['command']) => () => this.#frame(names, command);
    const settling = often(3, 0.4);
    const transacting = this.#swarm.hasHeader('transaction') ? 4 : 0;
    const choices: readonly (readonly [weight: number, draw: () => Step])[] = [
      [30, frame('SEND')],
      [random.pick([15, 30]), frame('SUBSCRIBE')],
      [often(5, 0.6), frame('UNSUBSCRIBE')],
      [settling, frame('ACK')],
      [settling, frame('NACK')],
      [3 * transacting, frame('BEGIN')],
      [transacting, frame('COMMIT')],
      [transacting / 4, frame('ABORT')],
      [1, frame('DISCONNECT')],
      [often(4, 0.7), () => ({ kind: 'drop', client: random.pick(names) })],
      [often(2, 0.6), () => ({ kind: 'wait', ms: random.pick([300, 1200, 2500]) })],
      [often(12, 0.4), () => this.#request(random.chance(0.25) ? operator : random.pick(fuzzUsers))],
      [often(3, 0.35), () => this.#request(operator, 'POST /api/v1/settings/entries')],
      [often(1, 0.25), () => ({ kind: random.pick(['kill', 'crash']), ...this.#drawNode() })],
      [6 * ofOrdinary, () => ({ kind: 'produce' })],
      [ofOrdinary * often(2, 0.5), () => ({ kind: random.pick(['consume', 'consume', 'leave']) })],
    ];
    if (random.chance(0.7)) this.#steps.push({ kind: 'consume' });
    const total = choices.reduce((sum, [weight]) => sum + weight, 0);
    for (let count = random.pick([50, 80, 120]); count > 0; count--) {
      let left = random.fraction() * total;
      this.#steps.push(choices.find(([weight]) => (left -= weight) < 0)![1]());
    }
    this.#steps.push(
      ...drawQuestions(this.run, this.#swarm.names),
      { kind: 'drop', client: null },
      { kind: 'produce' },
    );
    if (random.chance(0.5)) return;
    // One user comes back alone, and finds what the others have left.
    this.#steps.push({ kind: 'wait', ms: goneAfterMs + 100 });
    const user = random.pick(fuzzUsers);
    const own = names.filter((name) => name.startsWith(user));
    for (let count = 0; count < 10; count++) {
      const step = this.#frame(own, random.pick(['SEND', 'SUBSCRIBE', 'SUBSCRIBE']));
      this.#steps.push(step, { kind: 'drop', client: step.client });
    }
  }

  /** An ERROR ends all subscriptions of the connection, so most frames come from a client that should get none. */
  #frame(clients: readonly string[], command: FrameStep['command']): FrameStep {
    const random = this.#random;
    const headers = this.#swarm.headers(command);
    if (/^(?:BEGIN|COMMIT|ABORT)$/.test(command)) headers['transaction'] = 't';
    if (command.endsWith('ACK')) headers['id'] = random.pick(['{own ack 0}', '{own ack 0}', '{seen ack 0 0 1}']);
    if (command.endsWith('SUBSCRIBE')) headers['id'] = String(1 + random.below(random.pick([2, 50, 50])));
    const padding = command === 'SEND' && random.chance(0.1) && { padding: 900 };
    for (let tries = random.chance(0.15) ? 1 : 12; ; tries--) {
      if (command === 'SEND' || command.endsWith('SUBSCRIBE'))
        headers['destination'] = this.#swarm.destination(command === 'SEND' ? command : 'SUBSCRIBE');
      const step = { kind: 'frame', client: random.pick(clients), command, headers, ...padding } as const;
      if (tries === 1 || (this.#seemsPermitted(step) && this.#fitsEarlierSteps(step))) return step;
    }
  }

  #fitsEarlierSteps({ client, command, headers }: FrameStep): boolean {
    const earlier = this.#steps.flatMap((step) =>
      step.kind === 'frame' && step.client === client ? step.command : [],
    );
    const isInTransaction = earlier.findLast((one) => /^(?:BEGIN|COMMIT|ABORT|DISCONNECT)$/.test(one)) === 'BEGIN';
    if (headers['transaction'] !== undefined && isInTransaction === (command === 'BEGIN')) return false;
    return !/^(?:N?ACK|UNSUBSCRIBE)$/.test(command) || earlier.slice(-3).includes('SUBSCRIBE');
  }

  #seemsPermitted(step: FrameStep): boolean {
    const { user, broker, headers } = this.run.clients[step.client]!;
    const [settings, host] = [this.run.settings[broker]!, headers['host'] ?? '/'];
    const rights = new Rights(settings, user);
    if (step.headers['destination'] === undefined || !rights.mayEnter(host)) return rights.mayEnter(host);
    const may = (name: string): boolean =>
      /temp-|\{/.test(name) || rights.may(step.command === 'SEND' ? 'write' : 'read', host, name);
    return meaningsOf(step, entriesOf(settings.exchanges, host)).every((names) => names.some(may));
  }

  #drawNode(): Pick<RequestStep, 'broker' | 'node'> {
    return { broker: this.#random.pick(this.#brokers), node: this.#random.below(3) };
  }

  #request(user: string, route: string = this.#random.pick(this.#routes)): RequestStep {
    const random = this.#random;
    const { names, hosts } = this.#swarm;
    const place = this.#drawNode();
    const host = random.pick(['/', ...hosts]);
    const name = (): string => random.pick([random.pick(names), `{queue ${random.below(8)}}`]);
    const values: Readonly<Record<string, () => string>> = {
      links: () => 'link',
      backlogs: () => random.pick(this.#brokers),
      connections: () => `{seen session 0 0 ${random.below(3) - 1}}`,
      messages: () => `{seen message-id 0 0 ${random.below(3)}}`,
      vhost: () => host,
    };
    const parameters: Record<string, string> = {};
    for (const [, before = '', key = ''] of route.matchAll(/(?<=(\w+)\/):(\w+)/g))
      parameters[key] = (values[key] ?? values[before] ?? name)();
    const subject = /explain|policy/.test(route) && { [route.endsWith('explain') ? 'subject' : 'destination']: name() };
    const query: Headers = { ...(host !== '/' && { host }), ...subject };
    const body = route.startsWith('POST') && { body: this.#bodyOf(route, place.broker) };
    this.#swarm.drawn.add(`route ${route}`);
    return {
      kind: 'request',
      user,
      ...place,
      route,
      parameters,
      query: route.includes('/settings') ? {} : query,
      ...body,
    };
  }

  #bodyOf(route: string, broker: BrokerName): Entry {
    const random = this.#random;
    if (route.endsWith('/messages')) return { headers: this.#swarm.headers('SEND') };
    if (route.endsWith('/move')) return { to: random.pick(this.#swarm.names) };
    if (!route.endsWith('/entries')) return {};
    const usable = sections.filter((one) =>
      one === 'links' ? this.#link?.from === broker : one !== 'virtualHosts' || this.#swarm.hosts.length > 0,
    );
    const section = random.pick([...usable, 'permissions', 'permissions', 'destinations'] as const);
    const existing = this.run.settings[broker]![section] ?? [];
    const other = nodeNames(this.run, broker === 'paris' ? 'rome' : 'paris');
    const { name, match, host, ...values } =
      section === 'links' ? this.#entries.link(other) : this.#entries.entry(section);
    if (section === 'links') return { section, name, action: 'set', values: { ...values, host } };
    if (existing.length === 0 || random.chance(0.7))
      return { section, name: name ?? match, host, action: 'set', values };
    const removed = random.pick(existing);
    return { section, name: removed['name'] ?? removed['match'], host: removed['host'], action: 'remove', force: true };
  }
}
