import { checkDocument, ConfigError, editEntry, SettingsRefusal } from '@lockstep/config';
import type { EntryEdit } from '@lockstep/config';
import { SimRandom } from '@lockstep/testkit';

import { drawRun } from '../draw/draw-run.ts';
import { SettingsDraw } from '../draw/draw-settings.ts';
import { Swarm } from '../draw/swarm.ts';
import { routeTable } from '../draw/tables.ts';
import { Rights } from '../rights/reference.ts';
import { nodeNames, sections } from '../run.ts';
import type { BrokerName, ChangeStep, Client, Entry, FrameStep, Run, Section, Settings } from '../run.ts';

type Action = Pick<ChangeStep, 'route' | 'query' | 'body'>;

const deletingRoutes = routeTable.filter((route) => /^DELETE \/api\/v1\/queues\/:name(?:\/messages)?$/.test(route));

/**
 * Draws a run for the law of changes: the settings and some frames of `drawRun(seed)`, followed by a few actions of the
 * operator.
 */
export function drawChangeRun(seed: number): Run {
  return new ChangeDraw(seed).run;
}

class ChangeDraw {
  readonly run: Run;
  readonly #swarm: Swarm;
  readonly #random: SimRandom;
  readonly #entries: SettingsDraw;
  /** Values for the keys of policies. Most losses need several keys together, so the drawn policies have many keys. */
  readonly #values = new Map<string, unknown[]>();
  /** The sections of the settings that the operator changes. */
  readonly #sections: readonly Section[];
  /** What clients send as `host` for the default host: libraries send the server's address, and users anything. */
  readonly #aliases: readonly string[];
  /** The settings as they are if all changes so far succeed. */
  readonly #settings: Partial<Record<BrokerName, Settings>> = {};
  /** Operators restore a backup after they have removed something. */
  #hasRemoved = false;

  constructor(seed: number) {
    const base = drawRun(seed);
    // With the same seed, this swarm draws the same names as the run `base`.
    const swarm = new Swarm(new SimRandom(`laws ${seed}`));
    const { random } = swarm;
    this.#swarm = swarm;
    this.#random = random;
    this.#entries = new SettingsDraw(swarm);
    for (let count = random.pick([4, 24, 24]); count > 0; count--)
      for (const [key, value] of Object.entries(new SettingsDraw(swarm).entry('destinations')))
        if (!isIdentifying(key)) this.#values.getOrInsert(key, []).push(value);
    this.#sections = random.pick([['destinations'], ['virtualHosts', ...swarm.some(sections, 2)], sections]);
    this.#aliases = ['paris1', 'rome1', 'shop'].filter((name) => !swarm.hosts.includes(name));
    const brokers = Object.keys(base.settings) as BrokerName[];
    const policies = swarm.some(this.#plainNames(), 3).map((match) => this.#policy(match));
    for (const broker of brokers) this.#settings[broker] = this.#firstSettings(base.settings[broker]!, policies);
    const settings = { ...this.#settings } as Run['settings'];
    const clients = Object.fromEntries(Object.entries(base.clients).map(([name, one]) => [name, this.#client(one)]));
    const fuzzed = base.steps.filter((step) => step.kind === 'frame').slice(0, random.pick([5, 25]));
    const frames = [...fuzzed, ...this.#plainFrames(settings, clients)];
    const changes = Array.from({ length: 5 }, () => this.#change(base, random.pick(brokers)));
    const { nodes, file } = base;
    this.run = { seed, law: 'changes', nodes, file, settings, clients, steps: [...frames, ...changes] };
  }

  #plainNames(): readonly string[] {
    return this.#swarm.names.flatMap((name) => [`/queue/${name}`, `/topic/${name}`]);
  }

  #firstSettings(drawn: Settings, policies: readonly Entry[]): Settings {
    const random = this.#random;
    const links = drawn.links?.map((link) =>
      link['host'] === '/' ? withValue(link, 'host', random.pick([undefined, '/', ...this.#aliases])) : link,
    );
    return {
      ...drawn,
      destinations: [...policies, ...(drawn.destinations ?? [])],
      ...(links && { links }),
      ...(random.chance(drawn.virtualHosts ? 0.7 : 0.1) && { hosts: this.#aliases }),
    };
  }

  #client(drawn: Client): Client {
    const host = drawn.headers['host'] ?? this.#random.pick([undefined, '/', ...this.#aliases]);
    return { ...drawn, headers: withValue(drawn.headers, 'host', host) };
  }

  /** Fuzzed frames leave few messages and subscriptions behind. */
  #plainFrames(settings: Run['settings'], clients: Run['clients']): readonly FrameStep[] {
    const random = this.#random;
    const frame = (command: 'SEND' | 'SUBSCRIBE', destination: string): FrameStep[] => {
      const permitted = Object.entries(clients).filter(([, { user, broker, headers }]) => {
        const host = this.#swarm.hosts.find((one) => one === headers['host']) ?? '/';
        return new Rights(settings[broker]!, user).may(command === 'SEND' ? 'write' : 'read', host, destination);
      });
      if (permitted.length === 0) return [];
      const options = { id: destination, ack: 'client-individual', 'prefetch-count': '1' };
      const others = command === 'SEND' ? {} : { ...this.#swarm.headers(command), ...options };
      return [{ kind: 'frame', client: random.pick(permitted)[0], command, headers: { ...others, destination } }];
    };
    return this.#plainNames().flatMap((name) => [
      ...(random.chance(0.5) ? frame('SUBSCRIBE', name) : []),
      ...frame('SEND', name).flatMap((step) => Array.from({ length: 6 }, () => step)),
    ]);
  }

  #policy(match: string): Entry {
    const keys = [...this.#values].filter(() => this.#random.chance(0.7));
    const policy = new Map(keys.map(([key, values]) => [key, this.#random.pick(values)]));
    for (;;) {
      const entry = { ...(this.#swarm.hosts.length > 0 && { host: '*' }), match, ...Object.fromEntries(policy) };
      const invalid = findInvalidKeys(() => ({ destinations: [entry] }));
      if (invalid.length === 0) return entry;
      if (!invalid.map((key) => policy.delete(key)).includes(true)) policy.clear();
    }
  }

  #change(base: Run, broker: BrokerName): ChangeStep {
    const random = this.#random;
    const how = random.pick(['kill', 'crash'] as const);
    const death = random.chance(0.25) && { death: { how, node: random.below(3), entries: random.below(4) } };
    const place = { broker, node: random.below(3), queue: random.below(100) };
    const action = this.#action(base, broker);
    // An action on a queue writes only one or two log entries, so a node must die early to interrupt the action.
    const early = action.route.startsWith('DELETE') && { death: { how, node: place.queue, entries: 0 } };
    const isRemoval = action.body?.['section'] === 'virtualHosts' && action.body['action'] === 'remove';
    const unforced = isRemoval && place.node === 1 && { body: { ...action.body, force: false } };
    return { kind: 'change', ...place, ...action, ...unforced, ...(place.queue % 2 === 0 && early), ...death };
  }

  #action(base: Run, broker: BrokerName): Action {
    const random = this.#random;
    const settings = this.#settings[broker]!;
    if (random.chance(0.12))
      return { route: random.pick(deletingRoutes), query: random.chance(0.3) ? { force: 'true' } : {} };
    if (random.chance(this.#hasRemoved ? 0.3 : 0.03)) return { route: 'POST /api/v1/import', query: {} };
    if (random.chance(0.08)) {
      const free = this.#aliases.filter((alias) => !settings.virtualHosts?.some(({ name }) => name === alias));
      const hosts = this.#swarm.some(free, 1 + random.below(2));
      this.#settings[broker] = { ...settings, hosts };
      return { route: 'POST /api/v1/settings', query: {}, body: { document: { hosts } } };
    }
    for (;;) {
      const edit = this.#edit(base, broker);
      if (edit === null || findInvalidKeys(() => editEntry(settings, edit)).length > 0) continue;
      this.#settings[broker] = editEntry(settings, edit);
      this.#hasRemoved = edit.action === 'remove';
      return { route: 'POST /api/v1/settings/entries', query: {}, body: { ...edit, force: true } };
    }
  }

  /** Adds or removes an entry, or sets or removes keys of one. */
  #edit(base: Run, broker: BrokerName): EntryEdit | null {
    const random = this.#random;
    const section = random.pick(this.#sections);
    const existing = this.#settings[broker]![section] ?? [];
    if (section === 'links' && existing.length === 0) return null;
    const other = nodeNames(base, broker === 'paris' ? 'rome' : 'paris');
    const drawn = section === 'links' ? this.#entries.link(other) : this.#entries.entry(section);
    const target = existing.length === 0 || random.chance(0.2) ? drawn : random.pick(existing);
    const name = String(target['name'] ?? target['match']);
    const place = { section, name, host: section === 'links' ? undefined : (target['host'] as string | undefined) };
    const keysOf = (entry: Entry): string[] => Object.keys(entry).filter((key) => !isIdentifying(key));
    const pickValues = (entry: Entry, keys: readonly string[]): Entry =>
      Object.fromEntries(keys.map((key) => [key, entry[key] ?? null]));
    if (target === drawn) return { ...place, action: 'set', values: pickValues(drawn, keysOf(drawn)) };
    if (random.chance(section === 'virtualHosts' ? 0.6 : 0.2)) return { ...place, action: 'remove', values: {} };
    if (random.chance(0.5) && keysOf(target).length > 0) {
      // Prefers to remove keys that are `true`, because such a switch decides which of the other keys apply.
      const switches = keysOf(target).filter((key) => target[key] === true && random.chance(0.7));
      const some = switches.length > 0 ? switches : this.#swarm.some(keysOf(target), 1 + random.below(2));
      // All users have the same password, because the simulation computes no hashes.
      const keys = some.filter((key) => key !== 'password');
      return { ...place, action: 'change', values: pickValues({}, keys) };
    }
    const source = section === 'destinations' ? this.#policy(name.replace(/[*?]/g, 'x')) : drawn;
    return { ...place, action: 'change', values: pickValues(source, keysOf(source)) };
  }
}

function withValue<Values extends Entry>(values: Values, key: string, value: string | undefined): Values {
  return Object.fromEntries(
    Object.entries({ ...values, [key]: value }).filter(([, one]) => one !== undefined),
  ) as Values;
}

function isIdentifying(key: string): boolean {
  return /^(?:name|match|host)$/.test(key);
}

function findInvalidKeys(document: () => Entry): readonly string[] {
  try {
    checkDocument(document());
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return error.problems.map(({ key }) => key?.split('.')[2] ?? '');
    if (error instanceof SettingsRefusal) return [''];
    throw error;
  }
}
