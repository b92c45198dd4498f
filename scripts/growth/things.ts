/** Everything that clients or settings can create in any number. `things.test.ts` compares it with the product's tables. */
import { frame, range } from '../harness/load-client.ts';

/** The password is `secret`. */
const password = 'scrypt$ln=14,r=8,p=1$w6CvLjFto9t3dCfBG9VN2g$vUMgY3fRC/DCyfqrl0D4dVvnyUS98GJf8MTMiwFS0PE';

export interface Thing {
  /** The check creates this many things, and then ten times as many. */
  readonly usual: number;
  /**
   * Returns the configuration for that number of things. Without `frames`, the configuration itself creates the things.
   */
  readonly settings?: (count: number) => object;
  /** The frames that create the thing with that number. */
  readonly frames?: (i: number) => string;
  /**
   * The frames for other things that grow together with this one. Their cost does not count towards the cost of one
   * more thing.
   */
  readonly beside?: (i: number) => string;
  /** The frames of a client with a client-id that is connected all the time. */
  readonly permanent?: string;
  /** Header lines of the CONNECT of a client, by the number of its first thing. */
  readonly connect?: (i: number) => readonly string[];
  /** Things that one connection creates. Default: 500. */
  readonly perConnection?: number;
  /** `stored`: it outlasts its client and a restart. `connected`: it ends with its client. `gone`: nothing remains. */
  readonly lasts: 'stored' | 'connected' | 'gone';
  /** The limit that bounds its memory, if the node's account leaves it out. */
  readonly limitedBy?: string;
  /** The part of its account that is reserved for a state which it does not reach in the check. */
  readonly reservedBytes?: number;
  /** The reason why one more thing costs more work when there are more of them. */
  readonly fansOut?: string;
}

/** The user of the configurations that have any. */
export const operatorLogin = 'operator:secret';

const send = (to: string, ...headers: readonly string[]): string => frame('SEND', `destination:${to}`, ...headers);
const subscribe = (i: number, to: string, ...headers: readonly string[]): string =>
  frame('SUBSCRIBE', `id:${i}`, `destination:${to}`, ...headers);
const policy = (match: string, keys: object) => (): object => ({ destinations: [{ match, ...keys }] });
const withClientId = (i: number): readonly string[] => [`client-id:client-${i}`];
const dayMs = 86_400_000;
const rooms = policy('/topic/chat.>', { retain: 100, retainFor: '7d', retainBytes: '1MiB' });
const tenRooms = (i: number): string => range(i * 10, i * 10 + 10, (room) => send(`/topic/chat.${room}.text`)).join('');
const reader = ['x-stream-offset:first', 'ack:client', 'prefetch-count:1'];
const ofConnection = { lasts: 'connected', limitedBy: 'limits.subscriptions' } as const;
const ofOperator = { lasts: 'stored', limitedBy: 'the operator' } as const;
const longName = 'n'.repeat(220);
/** Returns headers that match half of 40 selectors. The number `i` decides which half. */
const someHalf = (i: number): readonly string[] =>
  range(0, 20, (pair) => `h${pair * 2 + ((i >> (pair % 13)) & 1)}:yes`);

const consumedByHalf = {
  usual: 400,
  lasts: 'gone',
  // A node frees the entries of its journal at intervals that depend on this size.
  settings: () => ({ journal: { snapshotBytes: '4MiB' } }),
  permanent: range(0, 40, (i) =>
    subscribe(i, '/topic/news', `activemq.subscriptionName:${longName}${i}`, `selector:h${i} = 'yes'`),
  ).join(''),
} as const;

const messages = {
  message: { usual: 20_000, lasts: 'stored', perConnection: 5000, frames: () => send('/queue/orders') },
  'delayed-message': {
    usual: 5000,
    lasts: 'stored',
    frames: (i) => send('/queue/later', `AMQ_SCHEDULED_DELAY:${dayMs + i}`, `priority:${i % 10}`),
  },
  job: {
    usual: 5000,
    lasts: 'stored',
    // A schedule takes about 50 bytes at rest, and 150 to 200 while it is due and waits for a full queue.
    reservedBytes: 96,
    frames: (i) =>
      send('/queue/later', `AMQ_SCHEDULED_DELAY:${dayMs + i}`, 'AMQ_SCHEDULED_PERIOD:1000', 'AMQ_SCHEDULED_REPEAT:5'),
  },
  'named-schedule': {
    usual: 2000,
    lasts: 'stored',
    frames: (i) =>
      send(
        '/queue/later',
        `lockstep-schedule:report-${i}`,
        'AMQ_SCHEDULED_CRON:0 0 29 2 *',
        'lockstep-time-zone:Asia/Tokyo',
      ),
  },
  key: {
    usual: 5000,
    lasts: 'stored',
    frames: (i) =>
      send('/queue/keyed', `lockstep-key:order-${i}`, `lockstep-key-alias:job-${i}`, 'lockstep-key-action:replace'),
  },
  'duplicate-id': {
    usual: 3000,
    lasts: 'stored',
    limitedBy: 'duplicates.ids',
    frames: (i) => send('/topic/news', `duplicate-id:message-${i}`),
  },
  'consumed-message': { ...consumedByHalf, frames: (i) => send('/topic/news', ...someHalf(i)) },
  'message-group': {
    ...consumedByHalf,
    lasts: 'connected',
    limitedBy: 'a share of the heap',
    frames: (i) => send('/topic/news', `JMSXGroupID:${i}`, ...someHalf(i)),
  },
  transaction: {
    usual: 500,
    lasts: 'connected',
    limitedBy: 'limits.transactions',
    perConnection: 50,
    frames: (i) => frame('BEGIN', `transaction:${i}`) + send('/queue/orders', `transaction:${i}`),
  },
} satisfies Record<string, Thing>;

const destinations = {
  queue: {
    usual: 2000,
    lasts: 'stored',
    settings: policy('/queue/>', { maxMessages: 100, maxBytes: '1MiB', deleteIdle: '1d', deleteIdleQueues: true }),
    frames: (i) => send(`/queue/orders.${i}`),
  },
  'expiring-queue': {
    usual: 2000,
    lasts: 'stored',
    settings: policy('/queue/>', { timeToLive: '2d' }),
    frames: (i) => send(`/queue/orders.${i}`, `ttl:${dayMs + i}`),
  },
  'retaining-topic': { usual: 1000, lasts: 'stored', settings: rooms, frames: (i) => send(`/topic/chat.${i}.text`) },
  stream: {
    usual: 400,
    lasts: 'stored',
    settings: policy('/queue/other.>', { stream: true }),
    frames: (i) => send(`/queue/events.${i}`, 'x-queue-type:stream', 'x-max-age:7D', 'x-max-length-bytes:1000000'),
  },
  'durable-subscription': {
    usual: 2000,
    lasts: 'stored',
    connect: withClientId,
    frames: (i) => subscribe(i, `/topic/chat.${i}.text`, `activemq.subscriptionName:${i}`),
  },
  'named-subscription': {
    usual: 1000,
    lasts: 'stored',
    settings: policy('/topic/>', { deleteIdle: '1d' }),
    frames: (i) =>
      subscribe(
        i,
        `/topic/chat.${i}.*`,
        `x-queue-name:${i}`,
        'durable:true',
        'auto-delete:false',
        `x-expires:${dayMs}`,
      ),
  },
  'virtual-topic-queue': {
    usual: 1000,
    lasts: 'stored',
    settings: policy('/queue/Consumer.>', { collectVirtualTopic: true }),
    frames: (i) => subscribe(i, `/queue/Consumer.${i}.VirtualTopic.${i}`),
  },
} satisfies Record<string, Thing>;

const clients = {
  connection: {
    usual: 200,
    lasts: 'connected',
    limitedBy: 'limits.connections',
    perConnection: 1,
    connect: withClientId,
    frames: (i) => subscribe(i, '/topic/news'),
  },
  consumer: {
    usual: 1000,
    ...ofConnection,
    frames: (i) => subscribe(i, `/queue/orders.${i}`, 'ack:client', 'ack-timeout:60000', `selector:kind = 'k${i}'`),
  },
  'exclusive-queue': {
    usual: 500,
    ...ofConnection,
    frames: (i) => subscribe(i, `/queue/own.${i}`, i % 2 === 0 ? 'exclusive:true' : 'auto-delete:true'),
  },
  'temporary-queue': {
    usual: 500,
    ...ofConnection,
    frames: (i) => subscribe(i, `/temp-queue/${i}`) + send('/topic/questions', `reply-to:/temp-queue/${i}`),
  },
  'named-temporary-queue': {
    usual: 500,
    ...ofConnection,
    frames: (i) => send(`/named-temp-queue/${i}`, 'lockstep-temporary:claim') + subscribe(i, `/named-temp-queue/${i}`),
  },
  'topic-subscriber': {
    usual: 1000,
    ...ofConnection,
    frames: (i) => subscribe(i, [`/topic/a.${i}`, `/topic/b.${i}.>`, `/temp-topic/${i}`][i % 3]!),
  },
  'pattern-consumer': {
    usual: 100,
    ...ofConnection,
    beside: (i) => range(i * 10, i * 10 + 10, (queue) => send(`/queue/orders.${queue}.new`)).join(''),
    frames: (i) => subscribe(i, `/queue/orders.${i}.*`, 'ack:client', `browser:${i % 2 === 0}`),
  },
  'room-reader': {
    usual: 65,
    ...ofConnection,
    settings: rooms,
    beside: tenRooms,
    frames: (i) => subscribe(i, `/topic/chat.${i}.*`, ...reader),
  },
  'chat-reader': {
    usual: 28,
    ...ofConnection,
    fansOut: 'it reads all rooms',
    settings: rooms,
    beside: tenRooms,
    frames: (i) => subscribe(i, '/topic/chat.>', ...reader.with(0, i % 2 === 0 ? reader[0]! : 'retroactive:true')),
  },
} satisfies Record<string, Thing>;

const settings = {
  user: {
    usual: 300,
    ...ofOperator,
    settings: (count) => ({
      users: [{ name: 'operator', password }, ...range(0, count, (i) => ({ name: `user-${i}`, password }))],
      permissions: [
        { match: '>', read: ['*'], admin: ['*'] },
        ...range(0, count, (i) => ({ match: `/queue/user.${i}.>`, read: ['*'], write: ['*'] })),
      ],
    }),
  },
  'virtual-host': {
    usual: 100,
    ...ofOperator,
    settings: (count) => ({ virtualHosts: range(0, count, (i) => ({ name: `host-${i}`, maxBytes: '1GiB' })) }),
  },
  'collecting-queue': {
    usual: 200,
    ...ofOperator,
    settings: (count) => ({
      destinations: range(0, count, (i) => ({
        match: `/queue/all.${i}`,
        topics: [`/topic/${i}.>`],
        selector: 'a = 1',
      })),
    }),
  },
  exchange: {
    usual: 200,
    ...ofOperator,
    settings: (count) => ({ exchanges: range(0, count, (i) => ({ name: `exchange-${i}`, type: 'topic' })) }),
  },
} satisfies Record<string, Thing>;

export const things: Readonly<Record<string, Thing>> = { ...messages, ...destinations, ...clients, ...settings };
