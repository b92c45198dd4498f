import type { SimRandom } from '@lockstep/testkit';

import { nameForms } from './name-forms.ts';
import type { NameForm } from './name-forms.ts';
import { headerTable } from './tables.ts';
import type { HeaderEntry } from './tables.ts';

const allNames = ['orders', 'payments', 'orders.eu', 'user.ann', 'user.bob'];

/** The few features that a seed uses. Its run leaves out all other features. */
export class Swarm {
  readonly random: SimRandom;
  readonly names: readonly string[];
  /** The virtual hosts besides the default one. */
  readonly hosts: readonly string[];
  /** The names of the drawn entries of the tables, such as `header ttl`. */
  readonly drawn: Set<string> = new Set();
  readonly forms: readonly string[];
  /** The seed's headers, each with the one or two values that the seed gives it. */
  readonly #headers = new Map<HeaderEntry, readonly string[]>();
  readonly #headerChance: number;
  /** The headers that the seed's forms of names ask for. They are added to frames more often than other headers. */
  readonly #favoured = new Set<HeaderEntry>();

  /** `forms`: the only forms of names that the seed uses. Default: it draws some. */
  constructor(random: SimRandom, forms?: readonly string[]) {
    this.random = random;
    this.names = this.some(allNames, random.pick([1, 2, 2, 3]));
    this.hosts = random.chance(0.4) ? ['shop', 'blog'] : [];
    this.forms = forms ?? [
      ...this.some(['queue', 'topic'], random.pick([1, 2])),
      ...this.some(Object.keys(nameForms), random.pick([1, 2, 3])),
    ];
    this.#headerChance = random.pick([0.2, 0.35, 0.5]);
    const wanted = this.forms.flatMap((form) => nameForms[form]!.headers ?? []);
    for (const [name, value] of wanted.map((header) => header.split(':'))) {
      for (const entry of headerTable.filter(({ names }) => names[0] === name && random.chance(0.8))) {
        this.#favoured.add(entry);
        this.#enable(entry, value);
      }
    }
    for (const entry of this.some(headerTable, random.pick([3, 6, 12]))) this.#enable(entry);
  }

  /** Up to `count` different items. */
  some<Item>(items: readonly Item[], count: number): Item[] {
    const rest = [...items];
    return Array.from(
      { length: Math.min(count, items.length) },
      () => rest.splice(this.random.below(rest.length), 1)[0]!,
    );
  }

  destination(command: 'SEND' | 'SUBSCRIBE'): string {
    const name = this.random.pick(this.forms);
    const { send, subscribe = send }: NameForm = nameForms[name]!;
    this.drawn.add(`form ${name}`);
    return this.random.pick(command === 'SEND' ? send : subscribe).replace(/\$[A-Z]/g, (variable) => {
      if (variable === '$I') return String(this.random.below(4));
      return variable === '$D' ? String(this.random.pick([-3, -2, -1, -1, 1, 2])) : this.random.pick(this.names);
    });
  }

  /** Some of the seed's headers, often with those that their descriptions mention. */
  headers(command: string): Record<string, string> {
    const { random } = this;
    const headers: Record<string, string> = {};
    const add = (entry: HeaderEntry, value = random.pick(this.#headers.get(entry)!)): void => {
      const { names, commands } = entry;
      const name = random.chance(0.8) ? names[0]! : random.pick(names);
      // Clients also put the headers of a SUBSCRIBE into a SEND.
      const isUsed = commands.includes(command) || (command === 'SEND' && commands.includes('SUBSCRIBE'));
      if (!isUsed || names.some((one) => one in headers)) return;
      this.drawn.add(`header ${name} of ${commands.join()}`);
      const drawn = value === 'NAME' ? random.pick(this.names) : value;
      headers[name] = value === 'DESTINATION' ? this.destination('SEND') : drawn;
      for (const [other, mentioned] of companionsOf(entry))
        if (this.#headers.has(other) && random.chance(0.7)) add(other, mentioned);
    };
    if (command !== 'CONNECT' && random.chance(0.3)) return headers;
    const chanceOf = (entry: HeaderEntry): number =>
      command === 'CONNECT' || this.#favoured.has(entry) ? 0.5 : this.#headerChance * (entry.needsPolicy ? 0.15 : 1);
    for (const entry of this.#headers.keys()) if (random.chance(chanceOf(entry))) add(entry);
    return headers;
  }

  hasHeader(name: string): boolean {
    return [...this.#headers.keys()].some(({ names }) => names.includes(name));
  }

  #enable(entry: HeaderEntry, value?: string): void {
    if (this.#headers.has(entry)) return;
    this.#headers.set(entry, value === undefined ? this.some(entry.values, 2) : [value]);
    for (const [other, mentioned] of companionsOf(entry)) if (this.random.chance(0.7)) this.#enable(other, mentioned);
  }
}

function companionsOf({ mentions }: HeaderEntry): readonly (readonly [HeaderEntry, value: string | undefined])[] {
  return mentions.flatMap((mention) => {
    const [name, value] = mention.split(':');
    const other = headerTable.find(({ names }) => names.includes(name!));
    return other === undefined ? [] : [[other, value] as const];
  });
}
