/**
 * The manual's rules for permissions (docs/reference/required-permissions.md, virtual-hosts.md) and for names (docs/clients/topics.md).
 * It imports nothing of the product, and prefers plainness to speed.
 */
import type { Entry, Headers, Settings } from '../run.ts';

export type Permission = 'read' | 'write' | 'create' | 'watch' | 'admin';

export const listOf = (entry: Entry | undefined, key: string): readonly string[] => (entry?.[key] ?? []) as string[];

/** `*` is one level, and `>` any number of levels, including none. `>` alone matches all kinds. */
export function matches(pattern: string, name: string): boolean {
  const levelsOf = (text: string): string[] => text.replace(/^\/([^/]*)\//, '$1.').split('.');
  const match = ([first, ...rest]: string[], levels: string[]): boolean => {
    if (first === undefined) return levels.length === 0;
    if (first === '>') return match(rest, levels) || (levels.length > 0 && match([first, ...rest], levels.slice(1)));
    return levels.length > 0 && (first === '*' || first === levels[0]) && match(rest, levels.slice(1));
  };
  return match(levelsOf(pattern), levelsOf(name));
}

export function entriesOf(entries: readonly Entry[] | undefined, host: string): readonly Entry[] {
  return (entries ?? []).filter((entry) => entry['host'] === '*' || (entry['host'] ?? '/') === host);
}

/** The first entry of `destinations` that matches the name. */
export function policyOf({ destinations }: Settings, host: string, name: string): Entry | undefined {
  return entriesOf(destinations, host).find(({ match, glob }) => {
    const asGlob = (): string => String(match).replaceAll('.', '\\.').replaceAll('?', '.').replaceAll('*', '.*');
    return matches(String(match), name) || (glob === true && new RegExp(`^${asGlob()}$`).test(name));
  });
}

/** Returns whether a policy of the virtual host sends dead letters to this queue. */
export function isDeadLetterQueue({ destinations }: Settings, host: string, name: string): boolean {
  return entriesOf(destinations, host).some(({ deadLetterQueue }) => deadLetterQueue === name);
}

/** What one revision of the settings grants to a user. */
export class Rights {
  readonly #settings: Settings;
  readonly #user: string;
  readonly #groups: readonly string[];

  constructor(settings: Settings, user: string) {
    this.#settings = settings;
    this.#user = user;
    this.#groups = listOf(
      settings.users?.find(({ name }) => name === user),
      'groups',
    );
  }

  /** A user whom a virtual host names, and who has no permission in the default host, does not belong there. */
  mayEnter(host: string): boolean {
    const { virtualHosts = [], permissions } = this.#settings;
    if (host !== '/') return virtualHosts.some((entry) => entry['name'] === host && this.#isIn(entry, 'groups'));
    const isNamed = virtualHosts.some((entry) =>
      listOf(entry, 'groups').some((one) => one !== '*' && this.#groups.includes(one)),
    );
    const grants = (entry: Entry): boolean => ['read', 'write', 'watch', 'admin'].some((key) => this.#isIn(entry, key));
    return !isNamed || permissions === undefined || entriesOf(permissions, '/').some(grants);
  }

  /** The first matching entry applies. Without one, nobody may. */
  may(permission: Permission, host: string, name: string): boolean {
    if (!this.mayEnter(host)) return false;
    if (this.#settings.permissions === undefined) return true;
    const isAdvisory = (text: unknown): boolean => String(text).startsWith('/topic/ActiveMQ.Advisory.');
    if (permission === 'read' && isAdvisory(name)) {
      const scope = host === '/' ? null : host;
      const seesAll = this.hasForAll('admin', scope) || this.hasForAll('watch', scope);
      return this.#entriesFor(host, name).every((entry) =>
        isAdvisory(entry?.['match']) ? this.#isIn(entry, 'read') : seesAll,
      );
    }
    const grants = (entry: Entry | undefined): boolean =>
      (permission === 'create' && entry?.['create'] === undefined) || this.#isIn(entry, permission);
    return this.#entriesFor(host, name).every(grants);
  }

  maySee(host: string, name: string): boolean {
    const permissions = ['read', 'write', 'watch', 'admin'] as const;
    if (this.hasForAll('admin', host) || this.hasForAll('watch', host)) return true;
    return permissions.some((permission) => this.may(permission, host, name));
  }

  mayWriteSomewhere(host: string): boolean {
    const { permissions } = this.#settings;
    return permissions === undefined || entriesOf(permissions, host).some((entry) => this.#isIn(entry, 'write'));
  }

  /** Whether an entry with `match: '>'` grants the permission for that host, or with null for the whole broker. */
  hasForAll(permission: 'admin' | 'watch', host: string | null): boolean {
    const { permissions } = this.#settings;
    const all = (permissions ?? []).filter(({ match }) => match === '>');
    const ofBroker = all.filter((entry) => (entry['host'] ?? '*') === '*');
    const deciding = permission === 'admin' ? ofBroker.slice(0, 1) : ofBroker;
    if (permissions === undefined || deciding.some((entry) => this.#isIn(entry, permission))) return true;
    return host !== null && this.mayEnter(host) && this.#isIn(entriesOf(all, host)[0], permission);
  }

  /** Whether the user has `admin` or `watch` for anything but a destination of their own. */
  get isOperator(): boolean {
    const { permissions, virtualHosts = [] } = this.#settings;
    const hosts = ['/', ...virtualHosts.map(({ name }) => name as string)].filter((host) => this.mayEnter(host));
    const entries = hosts.flatMap((host) => entriesOf(permissions, host));
    const counts = (entry: Entry): boolean =>
      !String(entry['match']).includes('{user}') && (this.#isIn(entry, 'admin') || this.#isIn(entry, 'watch'));
    return permissions === undefined || entries.some(counts);
  }

  /** Whether an entry with `{user}` gives this name to the user. */
  owns(host: string, name: string): boolean {
    return this.#entriesFor(host, name).some((entry) => String(entry?.['match']).includes('{user}'));
  }

  /**
   * `A::Q` also needs the permission for `A`. `A::A` needs only the permission for `A`, unless the entry that matches
   * `A::A` has `::` in its pattern.
   */
  #entriesFor(host: string, name: string): readonly (Entry | undefined)[] {
    const entries = entriesOf(this.#settings.permissions, host);
    const entryFor = (one: string): Entry | undefined =>
      entries.find(({ match }) => matches(String(match).replace('{user}', this.#user), one));
    const [, prefix, address, queue] = /^(\/\w+\/)(.+)::(.+)$/.exec(name) ?? [];
    const own = entryFor(name);
    if (prefix === undefined || String(own?.['match']).includes('::')) return [own];
    return address === queue ? [entryFor(prefix + address)] : [own, entryFor(prefix + address!)];
  }

  #isIn(entry: Entry | undefined, key: string): boolean {
    return listOf(entry, key).some((group) => group === '*' || this.#groups.includes(group));
  }
}

/** For each destination in the header of a SEND or SUBSCRIBE, the names or patterns that it can stand for. */
export function meaningsOf(
  { command, headers }: { readonly command: string; readonly headers: Headers },
  exchanges: readonly Entry[],
): readonly (readonly string[])[] {
  const isSubscribe = command === 'SUBSCRIBE';
  const routing = headers['destination-type'] ?? headers['subscription-type'];
  let kind: string | undefined;
  return (headers['destination'] ?? '').split(',').map((part) => {
    const written = part.replace(/\?consumer\..*/, '');
    const bare = `/${routing === 'MULTICAST' ? 'topic' : (kind ?? 'queue')}/${written}`;
    const plain = written.startsWith('/') ? withoutAlias(written, exchanges, isSubscribe) : bare;
    const name = plain.replace(/(?<=[./])#(?=\.|$)/g, '>');
    kind ??= name.split('/')[1];
    const [address = '', queue] = name.replace(/^\/[^/]*\//, '').split('::');
    if (queue === undefined || written.startsWith('/')) return [name];
    if (isSubscribe && address === '' && routing !== undefined) return [name, `/queue/${queue}`];
    if (name.startsWith('/topic/'))
      return [name, `/queue/${address}::${queue}`, ...(isSubscribe ? [`/topic/${address}`] : [])];
    return isSubscribe && routing === 'ANYCAST' ? [name, `/queue/${address || queue}`] : [name];
  });
}

function withoutAlias(written: string, exchanges: readonly Entry[], isSubscribe: boolean): string {
  const [, exchange, key = ''] = /^\/exchange\/([^/]*)\/?(.*)$/.exec(written) ?? [];
  if (exchange === undefined) return written.replace(/^\/(?:amq\/queue|reply-queue)\//, '/queue/');
  if (exchange === 'amq.topic') return `/topic/${key}`;
  const entry = exchanges.find(({ name }) => new RegExp(`^${String(name).replace('*', '.*')}$`).test(exchange));
  if (entry === undefined && exchange === 'amq.fanout') return '/topic/amq.fanout';
  const { name, type, topic } = (entry ?? {}) as Partial<Headers>;
  const root = topic === undefined ? `/topic/${exchange}` : name === exchange ? topic : `${topic}.${exchange}`;
  if (isSubscribe && (type === 'fanout' || type === 'headers')) return `${root}.>`;
  return key === '' ? root : `${root}.${key}`;
}
