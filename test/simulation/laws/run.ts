/** A run as plain data. It can be played again with any part removed, which is how a failure shrinks. */
import type { ClientCommand } from '@lockstep/stomp-server/codec';

import type { GapStep } from './gaps/steps.ts';

export type Headers = Readonly<Record<string, string>>;
export type BrokerName = 'paris' | 'rome';

/** An entry of a section of the settings, as it is written in a file. */
export type Entry = Readonly<Record<string, unknown>>;

export const sections = ['users', 'virtualHosts', 'permissions', 'destinations', 'exchanges', 'links'] as const;
export type Section = (typeof sections)[number];
export type Settings = { readonly [Key in Section]?: readonly Entry[] } & {
  readonly hosts?: readonly string[];
  readonly restricted?: Entry;
};

/** Who connects where. A client connects whenever it has a frame to send and no connection. */
export interface Client {
  readonly user: string;
  readonly broker: BrokerName;
  /** The index of the client's node, modulo the number of the broker's nodes. */
  readonly node: number;
  /** The headers of CONNECT, besides the login. */
  readonly headers: Headers;
}

/** A producer at `paris` and a consumer, for which all guarantees hold. No other user may read their destination. */
export interface OrdinaryClients {
  readonly kind: 'queue' | 'stream' | 'topic';
  readonly name: string;
  /** For each broker, the virtual host in which the two clients use the destination. */
  readonly hosts: Readonly<Record<BrokerName, string>>;
  readonly consumerAt: BrokerName;
  /** Other groups that may write to it. */
  readonly writers: readonly string[];
  /** The destination as the producer writes it, and in the next field as the consumer writes it. */
  readonly sendsTo: string;
  readonly subscribesTo: string;
  /**
   * The two clients connect with `on-refusal:continue`, and send a frame that is refused before each of their ordinary
   * frames.
   */
  readonly causeRefusals?: boolean;
}

/** Values of headers and paths can have placeholders: see `fillPlaceholders`. */
export interface FrameStep {
  readonly kind: 'frame';
  readonly client: string;
  readonly command: ClientCommand;
  readonly headers: Headers;
  /** Bytes of the body behind its mark. */
  readonly padding?: number;
}

export interface RequestStep {
  readonly kind: 'request';
  readonly user: string;
  readonly broker: BrokerName;
  readonly node: number;
  /** As the admin server declares it: `GET /api/v1/queues/:name`. */
  readonly route: string;
  readonly parameters: Headers;
  readonly query: Headers;
  readonly body?: Entry;
}

/** An action of the operator, for the law of changes. A `document` has only the keys that change. */
export interface ChangeStep extends Pick<RequestStep, 'broker' | 'node' | 'route' | 'query' | 'body'> {
  readonly kind: 'change';
  /** Selects one of the existing queues, if the route needs one. */
  readonly queue: number;
  /** That node dies when the action has added more than `entries` to the log. */
  readonly death?: { readonly how: 'kill' | 'crash'; readonly node: number; readonly entries: number };
}

export type Step =
  | ChangeStep
  | FrameStep
  | RequestStep
  | GapStep
  /** Closes the connection of that client without DISCONNECT; null: of all fuzz clients. */
  | { readonly kind: 'drop'; readonly client: string | null }
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'kill' | 'crash'; readonly broker: BrokerName; readonly node: number }
  /** The ordinary producer sends a message; the ordinary consumer subscribes, or leaves. */
  | { readonly kind: 'produce' | 'consume' | 'leave' };

/** The sizes of each node's machine, from which the node derives its default limits. */
export interface Machine {
  readonly memoryBytes: number;
  readonly heapBytes: number;
  readonly diskBytes: number;
}

/** Frames that a fuzz client sends again and again. `{n}` in a header is the number of the round. */
export interface Habit {
  readonly broker: BrokerName;
  /** The headers of CONNECT, besides the login and the host. */
  readonly headers: Headers;
  readonly frames: readonly Pick<FrameStep, 'command' | 'headers' | 'padding'>[];
}

/** What a run adds in which fuzz clients repeat themselves. */
export interface Repetition {
  readonly machine: Machine;
  /** The virtual host of the fuzz clients. */
  readonly host: string;
  /** The habits are played one after the other. What each habit leaves in the broker stays there for the next one. */
  readonly habits: readonly Habit[];
}

export interface Run {
  readonly seed: number;
  /** The run is made for this law, and has no checks of the others. */
  readonly law?: 'gaps' | 'changes' | 'order' | 'restricted';
  /** The size of `paris`. `rome` has one node. */
  readonly nodes: number;
  /** The brokers have no users and no settings. */
  readonly isOpen?: boolean;
  /** Keys of each node's file. */
  readonly file: Entry;
  readonly settings: { readonly paris: Settings; readonly rome?: Settings };
  readonly clients: Readonly<Record<string, Client>>;
  readonly repetition?: Repetition;
  readonly ordinary?: OrdinaryClients;
  readonly steps: readonly Step[];
}

export const fuzzUsers: readonly string[] = ['ann', 'bob', 'eve'];
/** Each user has a group of its own. */
export const groupOf = (user: string): string => `${user}s`;
export const operator = 'root';
export const ordinaryUser = 'worker';
export const linkUser = 'linker';

export const passcode = 'secret';
export const passwordHash = 'rabbit_password_hashing_md5$c2FsdNQqD3Qv/Bvk4cwIRcJCnJc=';

export function userEntry(name: string): Entry {
  return { name, password: passwordHash, groups: [groupOf(name)], ...(name === linkUser && { link: true }) };
}

export function nodeNames({ nodes }: Pick<Run, 'nodes'>, broker: string): readonly string[] {
  return Array.from({ length: broker === 'paris' ? nodes : 1 }, (_, i) => `${broker}${i + 1}`);
}

export function destinationOf({ kind, name }: Pick<OrdinaryClients, 'kind' | 'name'>): string {
  return `/${kind === 'topic' ? 'topic' : 'queue'}/${name}`;
}

/** The first settings of a broker: the drawn ones, and the entries that the operator and the ordinary clients need. */
export function firstSettings({ settings, ordinary, isOpen }: Run, broker: BrokerName): Settings {
  if (isOpen === true) return {};
  const drawn = settings[broker] ?? {};
  const users = [...(drawn.users ?? []), userEntry(operator)];
  const last = { host: '*', match: '>', admin: [groupOf(operator)] };
  if (ordinary === undefined)
    return { ...drawn, users, ...(drawn.permissions && { permissions: [...drawn.permissions, last] }) };
  const own = [groupOf(ordinaryUser)];
  const place = { host: ordinary.hosts[broker], match: destinationOf(ordinary) };
  const admit = (host: Entry): Entry => ({ ...host, groups: [...((host['groups'] ?? []) as string[]), ...own] });
  return {
    ...drawn,
    users: [...users, userEntry(ordinaryUser)],
    ...(drawn.virtualHosts && { virtualHosts: drawn.virtualHosts.map(admit) }),
    permissions: [
      { ...place, read: own, write: [...own, ...ordinary.writers], create: own },
      ...(drawn.permissions ?? []),
      last,
    ],
    destinations: [
      { ...place, maxDeliveries: 0, ...(ordinary.kind === 'stream' && { stream: true }) },
      ...(drawn.destinations ?? []),
    ],
  };
}
