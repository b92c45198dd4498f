import { checkDocument, ConfigError } from '@lockstep/config';
import { advisoryTopicName } from '@lockstep/kernel';

import { meaningsOf } from '../rights/reference.ts';
import { stompPort } from '../law-node.ts';
import { groupOf, linkUser, operator, passwordHash, userEntry, fuzzUsers } from '../run.ts';
import type { Entry, Section, Settings } from '../run.ts';
import { exchangeName } from './name-forms.ts';
import type { Swarm } from './swarm.ts';
import { keysOf } from './tables.ts';
import type { KeySchema } from './tables.ts';

/** Draws valid entries of the settings. Each seed uses a few of the optional keys of each section. */
export class SettingsDraw {
  readonly #swarm: Swarm;
  readonly #keys = new Map<string, readonly (readonly [string, KeySchema])[]>();
  readonly #groupChance: number;

  constructor(swarm: Swarm) {
    this.#swarm = swarm;
    this.#groupChance = swarm.random.pick([0.35, 0.5, 0.7]);
  }

  /** Without links. */
  settings(): Settings {
    const { random, hosts } = this.#swarm;
    const many = (section: Section, counts: readonly number[]): Entry[] =>
      Array.from({ length: random.pick(counts) }, () => this.entry(section));
    const ofAll = this.#swarm.some(
      ['*', '/', ...hosts],
      hosts.length === 0 ? random.pick([0, 1, 1, 1, 1]) : random.pick([2, 3]),
    );
    // Often everybody may read and write, with a few exceptions. A way around one of these exceptions then has a
    // visible effect.
    const everybody = random.chance(0.6) && { read: ['*'], write: ['*'] };
    // The manual advises an entry that closes the advisories. A wider pattern in a SUBSCRIBE may get past that entry.
    const closesAdvisories = this.#swarm.forms.includes('advisory') && random.chance(0.6);
    const permissions = [
      ...(closesAdvisories ? [{ host: '*', match: advisoryTopicName('>'), read: [groupOf(operator)] }] : []),
      ...many('permissions', [1, 2, 3, 5]).flatMap((entry) => this.#withEntryForOthers(entry)),
      ...ofAll.map((host) => ({ ...this.entry('permissions'), host, match: '>', ...everybody })),
    ];
    return {
      users: [...fuzzUsers, linkUser].map(userEntry),
      ...(hosts.length > 0 && { virtualHosts: hosts.map((name) => ({ ...this.entry('virtualHosts'), name })) }),
      ...(random.chance(0.95) && { permissions }),
      destinations: many('destinations', [0, 1, 2, 3]),
      exchanges: many('exchanges', [0, 1, 1]),
    };
  }

  /** `nodes`: those of the other broker. */
  link(nodes: readonly string[]): Entry {
    const { random, hosts } = this.#swarm;
    const uri = `failover:(${nodes.map((node) => `tcp://${node}:${stompPort}`).join(',')})`;
    const [localHost, host] = [random.pick(['/', ...hosts]), random.pick(['/', ...hosts])];
    const required = { name: 'link', uri, login: linkUser, passcode: { secret: 'link' }, localHost, host };
    return this.#valid('links', () => ({ ...this.#optional('links'), duplex: random.chance(0.7), ...required }));
  }

  /** Keys of a node's file. Most seeds leave the limits at their defaults. */
  file(): Entry {
    const { random } = this.#swarm;
    const limits = { subscriptions: 3, transactionFrames: 2, sendWait: '1s', topicBacklogBytes: '2KiB' };
    return {
      ...(random.chance(0.3) && { limits: Object.fromEntries(this.#swarm.some(Object.entries(limits), 2)) }),
      ...(random.chance(0.3) && { admin: { listen: 8161, operatorsOnly: true } }),
    };
  }

  entry(section: Section): Entry {
    return this.#valid(section, () => ({ ...this.#optional(section), ...this.#required(section) }));
  }

  /**
   * An entry with `{user}` says nothing about the names of other users, so it is often followed by an entry for those
   * names.
   */
  #withEntryForOthers(entry: Entry): readonly Entry[] {
    const match = String(entry['match']).replace('{user}', '*');
    if (match === entry['match'] || this.#swarm.random.chance(0.2)) return [entry];
    return [entry, { ...entry, match, read: this.#groups(), write: this.#groups() }];
  }

  #required(section: Section): Entry {
    const { random, hosts } = this.#swarm;
    const place = hosts.length > 0 && random.chance(0.7) ? { host: random.pick(['*', '*', '/', ...hosts]) } : {};
    const ofOperator = groupOf(operator);
    switch (section) {
      case 'users':
        return { name: random.pick(fuzzUsers), password: passwordHash, groups: this.#groups(), link: false };
      case 'virtualHosts':
        return {
          name: random.pick(['shop', 'blog']),
          groups: [...this.#groups(), ...this.#groups(), groupOf(linkUser), ofOperator],
        };
      case 'permissions': {
        const admin = [...(random.chance(0.2) ? this.#groups() : []), ofOperator];
        const isOwn = this.#swarm.names.some((name) => name.startsWith('user.')) && random.chance(0.3);
        const match = isOwn ? `/${random.pick(['queue', 'queue', 'topic'])}/user.{user}.>` : this.#pattern();
        const linking = random.chance(0.5) ? [groupOf(linkUser)] : [];
        return { ...place, match, read: [...this.#groups(), ...linking], write: this.#groups(), admin };
      }
      case 'destinations':
        return { ...place, match: this.#pattern() };
      case 'exchanges': {
        const type = this.#value(section, keysOf(section).get('type')!);
        return { ...place, name: random.pick([exchangeName, exchangeName, 'ch*', 'amq.direct']), type };
      }
      case 'links':
        return {};
    }
  }

  #optional(section: Section): Entry {
    const { random } = this.#swarm;
    if (!this.#keys.has(section)) {
      const optional = [...keysOf(section)].filter(([key]) => !/^(?:host|localHost|match|name)$/.test(key));
      const chance = section === 'permissions' ? 0.7 : random.pick([0.1, 0.3]);
      this.#keys.set(
        section,
        optional.filter(() => random.chance(chance)),
      );
    }
    const keys = this.#keys.get(section)!.filter(() => random.chance(0.6));
    return Object.fromEntries(keys.map(([key, schema]) => [key, this.#value(section, schema)]));
  }

  /** A small value of the type that the schema describes. */
  #value(section: Section, { enum: choices, items, allowed = '' }: KeySchema): unknown {
    const { random, names } = this.#swarm;
    if (choices !== undefined) return random.pick(choices);
    if (items !== undefined) return /^(?:links|destinations)$/.test(section) ? [this.#pattern()] : this.#groups();
    const byType: readonly (readonly [RegExp, readonly unknown[]])[] = [
      [/^true or false/, [true, true, false]],
      [/^a time/, ['100ms', '1s']],
      [/^a size/, [300, '1KiB', '4KiB']],
      [/^a queue/, names.map((name) => `/queue/${name}`)],
      [/^a topic/, names.map((name) => `/topic/${name}`)],
      [/^a selector/, ['priority < 5']],
    ];
    return random.pick(byType.find(([type]) => type.test(allowed))?.[1] ?? [1, 2, 5]);
  }

  #groups(): readonly string[] {
    const { random } = this.#swarm;
    return random.chance(0.1) ? ['*'] : fuzzUsers.filter(() => random.chance(this.#groupChance)).map(groupOf);
  }

  /** A name that the clients of the seed use, or a pattern above it. */
  #pattern(): string {
    const { random, names } = this.#swarm;
    const headers = { destination: this.#swarm.destination(random.pick(['SEND', 'SUBSCRIBE'])) };
    const name = random.pick(meaningsOf({ command: 'SEND', headers }, []).flat());
    if (!/^\/(?:queue|topic)\/[^{]+$/.test(name)) return `/queue/${random.pick(names)}`;
    return random.pick([name, name, name, name.replace(/[^./]+$/, '>')]);
  }

  #valid(section: Section, draw: () => Entry): Entry {
    for (;;) {
      const entry = draw();
      try {
        // Entries of the other sections are valid by construction, and the check takes time.
        if (/^(?:destinations|exchanges|links)$/.test(section))
          checkDocument({ virtualHosts: [{ name: 'shop' }, { name: 'blog' }], [section]: [entry] });
      } catch (error) {
        if (error instanceof ConfigError) continue;
        throw error;
      }
      for (const key of Object.keys(entry)) this.#swarm.drawn.add(`${section}.${key}`);
      return entry;
    }
  }
}
