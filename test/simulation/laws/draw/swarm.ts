import type { SimRandom } from '@lockstep/testkit';

import { nameForms } from './name-forms.ts';
import type { NameForm } from './name-forms.ts';
import { headerTable } from './tables.ts';
import type { HeaderEntry } from './tables.ts';

const allNames = ['orders', 'payments', 'orders.eu', 'user.ann', 'user.bob'];

/** The few features that a seed uses. It leaves out all others. */
export class Swarm {
  readonly random: SimRandom;
  readonly names: readonly string[];
  /** Besides the default one. */
  readonly hosts: readonly string[];
  /** The names of the drawn entries of the tables, such as `header ttl`. */
  readonly drawn: Set<string> = new Set();
  readonly #forms: readonly string[];
  /** Each with the one or two values that the seed gives it. */
  readonly #headers = new Map<HeaderEntry, readonly string[]>();
  readonly #headerChance: number;

  constructor(random: SimRandom) {
    this.random = random;
    this.names = this.some(allNames, random.pick([1, 2, 2, 3]));
    this.hosts = random.chance(0.4) ? ['shop', 'blog'] : [];
    this.#forms = [...this.some(['queue', 'topic'], random.pick([1, 2])), ...this.some(Object.keys(nameForms), random.pick([1, 2, 4]))];
    this.#headerChance = random.pick([0.15, 0.3, 0.5]);
    const wanted = this.#forms.flatMap((form) => nameForms[form]!.headers ?? []);
    for (const entry of headerTable) if (wanted.includes(entry.names[0]!) && random.chance(0.8)) this.#enable(entry);
    for (const entry of this.some(headerTable, random.pick([2, 5, 10, 20]))) this.#enable(entry);
  }

  /** Up to `count` different items. */
  some<Item>(items: readonly Item[], count: number): Item[] {
    const rest = [...items];
    return Array.from({ length: Math.min(count, items.length) }, () => rest.splice(this.random.below(rest.length), 1)[0]!);
  }

  destination(command: 'SEND' | 'SUBSCRIBE'): string {
    const name = this.random.pick(this.#forms);
    const { send, subscribe = send }: NameForm = nameForms[name]!;
    this.drawn.add(`form ${name}`);
    return this.random.pick(command === 'SEND' ? send : subscribe).replace(/\$[A-Z]/g, (variable) => {
      if (variable === '$I') return String(this.random.below(4));
      return variable === '$D' ? String(this.random.pick([-3, -2, -1, -1, 1, 2])) : this.random.pick(this.names);
    });
  }

  /** Some of the seed's headers. Clients also put those of a SUBSCRIBE into a SEND. */
  headers(command: string): Record<string, string> {
    const { random } = this;
    const headers: Record<string, string> = {};
    for (const [{ names, commands }, values] of this.#headers) {
      const isListed = commands.includes(command);
      const weight = isListed ? (command === 'CONNECT' ? 2 : 1) : command === 'SEND' && commands.includes('SUBSCRIBE') ? 0.7 : 0;
      if (!random.chance(this.#headerChance * weight)) continue;
      const [name, value] = [random.chance(0.8) ? names[0]! : random.pick(names), random.pick(values)];
      if (isListed) this.drawn.add(`header ${name} of ${commands.join()}`);
      headers[name] = value === 'NAME' ? random.pick(this.names) : value === 'DESTINATION' ? this.destination('SEND') : value;
    }
    return headers;
  }

  hasHeader(name: string): boolean {
    return [...this.#headers.keys()].some(({ names }) => names.includes(name));
  }

  #enable(entry: HeaderEntry, value?: string): void {
    if (this.#headers.has(entry)) return;
    this.#headers.set(entry, value === undefined ? this.some(entry.values, 2) : [value]);
    for (const [name, mentioned] of entry.mentions.map((span) => span.split(':'))) {
      const other = headerTable.find(({ names }) => names.includes(name!));
      if (other !== undefined && this.random.chance(0.6)) this.#enable(other, mentioned);
    }
  }
}
