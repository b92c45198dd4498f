/** An incident for each reason of `explain`. They are played on simulated nodes, and on real ones with Prometheus. */
import { linkUser } from '../laws/run.ts';
import type { Entry } from '../laws/run.ts';
import { complete, connectTo, createAcknowledger, messagesOf, sendFrames, subscribeFrame } from './site.ts';
import type { Incident, MachineFaults, Scene, Site, SiteClient } from './site.ts';

const oneAtATime = 'ack:client-individual\nprefetch-count:1\n';
const later = 'AMQ_SCHEDULED_DELAY:3600000\n';
const culprit = /user ann, client-id billing-1\)/;
const longLease = { cluster: { lease: '1h', masterWait: '1h' }, limits: { sendWait: '1h' } };

/** Without these policies, a few messages may wait in the queues. */
function limitWaits(...queues: readonly string[]): readonly Entry[] {
  return queues.map((name) => ({ match: `/queue/${name}`, alarmAfter: '1m' }));
}

async function stageConsumers(site: Site, slave: number, producer: SiteClient): Promise<readonly Incident[]> {
  const worker = await connectTo(site, slave, 'client-id:billing-1\n', 'ann');
  const deaf = await connectTo(site, slave);
  await complete(site, deaf, subscribeFrame('/queue/deaf', '') + subscribeFrame('/topic/deaf', ''));
  deaf.stopReading();
  const subscriptions = [
    subscribeFrame('/queue/stuck', oneAtATime),
    subscribeFrame('/queue/held'),
    subscribeFrame('/queue/held-and-delayed'),
    subscribeFrame('/queue/held-and-unselected', 'ack:client-individual\nselector:kind IS NULL\n'),
    subscribeFrame('/queue/groups', oneAtATime),
    subscribeFrame('/queue/exclusive', `${oneAtATime}activemq.exclusive:true\n`),
    subscribeFrame('/queue/exclusive', oneAtATime, 'standby'),
    subscribeFrame('/queue/picky', "selector:kind = 'none'\n"),
    subscribeFrame('/queue/unasked', 'lockstep-pull:none\n'),
    subscribeFrame('/topic/behind', oneAtATime),
    subscribeFrame('/queue/stream.behind', oneAtATime),
  ];
  await complete(site, worker, subscriptions.join(''));
  const filled = [
    'stuck',
    'held',
    'held-and-delayed',
    'held-and-unselected',
    'exclusive',
    'picky',
    'lonely',
    'unasked',
    'paused',
    'full',
    'stream.behind',
  ];
  const frames = [
    ...filled.map((name) => sendFrames(`/queue/${name}`, 3)),
    sendFrames('/queue/held-and-delayed', 1, later),
    sendFrames('/queue/held-and-unselected', 1, 'kind:other\n'),
    sendFrames('/queue/groups', 3, 'JMSXGroupID:g\n'),
    sendFrames('/topic/behind', 3),
    sendFrames('/topic/deaf', 12, '', 1_000_000),
    sendFrames('/queue/deaf', 3, '', 100_000),
  ];
  await complete(site, producer, frames.join(''));
  (await connectTo(site, slave, 'client-id:flooder\n')).say(sendFrames('/queue/full'));
  const departed = await connectTo(site, slave, '', 'ann');
  await complete(site, departed, sendFrames('/queue/abandoned', 2));
  await complete(site, producer, sendFrames('/queue/abandoned'));
  departed.drop();
  await site.ask(slave, 'POST /api/v1/queues/paused/pause');
  await site.until('the last message', () => messagesOf(worker, '/queue/groups').length > 0);
  await complete(site, worker, subscribeFrame('/queue/groups', oneAtATime, 'second'));
  const stuck = { alarm: 'consumer-stuck', text: culprit } as const;
  const heldId = messagesOf(worker, '/queue/held')[0]!['message-id']!;
  return [
    { subject: '/queue/stuck', reasons: ['windows-full'], ...stuck },
    { subject: '/queue/held', reasons: ['all-held'], ...stuck },
    { subject: heldId, about: '/queue/held', reasons: ['held'], ...stuck },
    { subject: '/queue/held-and-delayed', reasons: ['all-held'], ...stuck },
    { subject: '/queue/held-and-unselected', reasons: ['held'], ...stuck },
    { subject: '/queue/groups', reasons: ['group-held'], ...stuck },
    { subject: '/queue/exclusive', reasons: ['exclusive'], ...stuck },
    { subject: '/queue/deaf', reasons: ['slow-socket'], alarm: 'consumer-stuck' },
    { subject: '/queue/picky', reasons: ['not-selected'], alarm: 'no-consumer' },
    { subject: '/queue/lonely', reasons: ['no-consumer'], alarm: 'no-consumer' },
    { subject: '/queue/unasked', reasons: ['no-consumer'], alarm: 'no-consumer' },
    { subject: '/queue/paused', reasons: ['paused'], alarm: 'queue-paused' },
    {
      subject: '/queue/full',
      reasons: ['queue-full'],
      alarm: 'queue-full',
      text: /Waiting to send: .*client-id flooder/,
    },
    {
      subject: '/queue/abandoned',
      reasons: ['queue-full'],
      alarm: 'queue-full',
      text: /Largest senders: 2 messages from ended connections such as session .*user ann\), 1 message from session/,
    },
    { subject: '/topic/behind', reasons: ['subscriber-behind'], alarm: 'subscriber-slow', text: culprit },
    { subject: '/topic/deaf', reasons: ['slow-socket'], alarm: 'subscriber-slow' },
    { subject: '/queue/stream.behind', reasons: ['reader-behind'], alarm: 'subscriber-slow', text: culprit },
  ];
}

/** A job is in its last attempt after a lost connection, and its new worker hangs. */
async function stageJobAlone(site: Site, node: number, producer: SiteClient): Promise<Incident> {
  const subject = '/queue/alone';
  const subscription = subscribeFrame(subject, 'ack:client-individual\nlockstep-worker:true\nmax-deliveries:2\n');
  await complete(site, producer, sendFrames(subject));
  const [killed, successor] = [await connectTo(site, node), await connectTo(site, node)];
  await complete(site, killed, subscription);
  await site.until('the first attempt', () => messagesOf(killed, subject).length > 0);
  killed.drop();
  await complete(site, successor, subscription);
  await site.until('the last attempt', () => messagesOf(successor, subject).length > 0);
  await complete(site, producer, sendFrames(subject, 2));
  return { subject, reasons: ['runs-alone'], alarm: 'consumer-stuck', text: /runs alone/ };
}

const clients: Scene = {
  name: 'clients',
  nodes: 3,
  file: { limits: { sendWait: '1h' } },
  settings: () => ({
    destinations: [
      { match: '/queue/stream.>', stream: true },
      { match: '/queue/full', maxMessages: 3 },
      { match: '/queue/abandoned', maxMessages: 3 },
      { match: '/queue/limited', rateLimit: 1, rateLimitPeriod: '1h', alarmAfter: '1m' },
      { match: '/queue/strict', strictGroupOrder: true },
      { match: '/queue/later', alarmAfter: 0 },
      { match: '/queue/long-job', alarmAfter: '1h' },
      ...limitWaits('picky', 'lonely', 'unasked', 'paused', 'outpaced'),
    ],
  }),
  async stage(site) {
    const node = ((await site.master()) + 1) % 3;
    const producer = await connectTo(site, node);
    const incidents = [...(await stageConsumers(site, node, producer)), await stageJobAlone(site, node, producer)];
    const worker = await connectTo(site, node);
    const busy = ['/queue/busy', '/queue/stream.busy', '/topic/busy'];
    const subscriptions = [...busy, '/queue/outpaced', '/queue/long-job', '/queue/dying'].map((name) =>
      subscribeFrame(name, oneAtATime),
    );
    await complete(
      site,
      worker,
      subscriptions.join('') + subscribeFrame('/queue/draining') + subscribeFrame('/queue/strict'),
    );
    await complete(site, worker, subscribeFrame('/queue/limited', ''));
    const backlogs = [
      sendFrames('/queue/draining', 3000),
      sendFrames('/queue/strict', 1000, 'JMSXGroupID:g\n'),
      sendFrames('/queue/long-job', 2),
      sendFrames('/queue/delayed', 3, later),
      sendFrames('/queue/later', 1000),
      ...busy.map((name) => sendFrames(name, 3)),
      sendFrames('/queue/dying', 1, 'persistent:true\n'),
    ];
    await complete(site, producer, backlogs.join(''));
    await site.until('the message that dies', () => messagesOf(worker, '/queue/dying').length > 0);
    const acknowledgers = [...busy, '/queue/outpaced', '/queue/draining', '/queue/strict'].map((name) =>
      createAcknowledger(worker, name),
    );
    const [dying] = messagesOf(worker, '/queue/dying');
    await complete(site, worker, `NACK\nid:${dying!['ack']}\naction:dead-letter\n\n\0`);
    const dead = { alarm: 'dead-letters', about: '/queue/ActiveMQ.DLQ' } as const;
    return {
      node,
      incidents: [
        ...incidents,
        { subject: '/queue/outpaced', reasons: ['windows-full'], alarm: 'consumers-slow' },
        { subject: '/queue/limited', reasons: ['delivery-limit'], alarm: 'consumers-slow' },
        { subject: '/queue/strict', reasons: ['group-order'], alarm: 'consumers-slow' },
        { subject: '/queue/dying', reasons: ['died'], ...dead },
        { subject: dead.about, reasons: ['dead-letters'], ...dead },
        { subject: dying!['message-id']!, reasons: ['dead-letter'], ...dead },
      ],
      quiet: [...busy, '/queue/draining', '/queue/long-job', '/queue/delayed', '/queue/later'],
      tick() {
        // The busy consumers always have full windows, and messages that wait for them.
        producer.say(
          [...busy, '/queue/later'].map((name) => sendFrames(name)).join('') + sendFrames('/queue/outpaced', 3),
        );
        producer.say(sendFrames('/queue/limited', 3) + sendFrames('/queue/strict', 3, 'JMSXGroupID:g\n'));
        for (const acknowledge of acknowledgers) acknowledge();
      },
    };
  },
};

/**
 * A client sends the frames of `framesOf`, first with many small things and then with single ones, until the broker
 * refuses a frame. Afterwards the client tries again now and then.
 */
function filling(
  scene: Omit<Scene, 'nodes' | 'stage'>,
  host: string,
  framesOf: (round: number, count: number) => string,
  incident: Incident,
): Scene {
  return {
    ...scene,
    nodes: 1,
    async stage(site) {
      let round = 0;
      const isRefused = async (count = 1): Promise<boolean> => {
        const client = await connectTo(site, 0, `host:${host}\nclient-id:c${round}\n`);
        const refusal = await complete(site, client, framesOf(round++, count));
        client.drop();
        return refusal !== null;
      };
      for (const count of [50, 1]) while (!(await isRefused(count)));
      return {
        node: 0,
        incidents: [incident],
        tick: async (number) => {
          if (number % 40 === 0) await isRefused();
        },
      };
    },
  };
}

const shop =
  (more = {}) =>
  () => ({ virtualHosts: [{ name: 'shop', groups: ['*'], ...more }] });
const journal = (limits: object): Scene['file'] & object => ({ journal: { segmentBytes: '1MiB', ...limits } });
const large = (destination: string) => () => sendFrames(destination, 1, '', 900_000);
const ofBroker = { subject: '/queue/orders', about: null } as const;
const selector = `selector:kind = '${'k'.repeat(1000)}'\n`;

const space: readonly Scene[] = [
  filling(
    { name: 'store', file: journal({ softLimitBytes: '2MiB', hardLimitBytes: '8MiB' }), settings: shop() },
    'shop',
    large('/queue/exports'),
    {
      ...ofBroker,
      reasons: ['store-full'],
      alarm: 'store-full',
      text: /^SENDs are refused: .*The largest queue is \/queue\/exports of virtual host shop \(9 messages/,
    },
  ),
  filling(
    { name: 'index', file: { limits: { indexBytes: '1MiB' } } },
    '/',
    (round, length) => Array.from({ length }, (_, i) => sendFrames(`/queue/q.${round}.${i}`)).join(''),
    { ...ofBroker, reasons: ['index-full'], alarm: 'index-full' },
  ),
  filling(
    { name: 'heap', hasSmallHeap: true },
    '/',
    (_round, length) =>
      Array.from({ length }, (_, i) =>
        subscribeFrame('/topic/t', `${selector}activemq.subscriptionName:s${i}\n`, `${i}`),
      ).join(''),
    { ...ofBroker, reasons: ['heap-full'], alarm: 'heap-full' },
  ),
  filling(
    {
      name: 'streams',
      file: journal({ hardLimitBytes: '8MiB' }),
      settings: () => ({ destinations: [{ match: '/queue/log', stream: true }] }),
    },
    '/',
    large('/queue/log'),
    {
      subject: '/queue/log',
      about: null,
      reasons: ['streams-full'],
      alarm: 'streams-full',
      text: /^SENDs to streams are refused: .*\/queue\/log/,
    },
  ),
  filling({ name: 'host', settings: shop({ maxBytes: '1500KiB' }) }, 'shop', large('/queue/orders'), {
    subject: '/queue/other',
    host: 'shop',
    about: 'shop',
    reasons: ['host-full'],
    alarm: 'host-full',
  }),
  {
    name: 'soft-limit',
    nodes: 1,
    file: journal({ softLimitBytes: '2MiB' }),
    async stage(site) {
      await complete(site, await connectTo(site, 0), large('/queue/orders')().repeat(3));
      return {
        node: 0,
        incidents: [{ ...ofBroker, reasons: ['disk-filling'], alarm: 'disk-filling', text: /\/queue\/orders/ }],
      };
    },
  },
  filling({ name: 'disk', file: journal({}), diskBytes: 20 * 1024 ** 2 }, '/', large('/queue/orders'), {
    ...ofBroker,
    reasons: ['disk-full'],
    alarm: 'disk-full',
    text: /\/queue\/orders/,
  }),
];

/** A consumer at a slave holds a message, and more wait. */
async function holdAtSlave(site: Site): Promise<readonly [master: number, slave: number, third: number]> {
  const master = await site.master();
  const consumer = await connectTo(site, (master + 1) % 3);
  await complete(site, consumer, sendFrames('/queue/orders', 3) + subscribeFrame('/queue/orders', oneAtATime));
  await site.until('its message', () => messagesOf(consumer, '/queue/orders').length > 0);
  return [master, (master + 1) % 3, (master + 2) % 3];
}

const nodes: readonly Scene[] = [
  {
    name: 'absent-node',
    nodes: 3,
    file: longLease,
    async stage(site) {
      const [master, slave] = await holdAtSlave(site);
      site.freeze(slave);
      return {
        node: master,
        incidents: [{ subject: '/queue/orders', reasons: ['node-away'], alarm: 'queue-blocked' }],
      };
    },
  },
  {
    name: 'new-master',
    nodes: 3,
    file: longLease,
    async stage(site) {
      const [master, slave, third] = await holdAtSlave(site);
      site.freeze(slave);
      const { members } = (await site.ask(third, 'GET /api/v1/status')) as { members: readonly { id: string }[] };
      await site.ask(master, 'POST /api/v1/transfer', undefined, { to: members[third]!.id });
      return {
        node: third,
        incidents: [{ subject: '/queue/orders', reasons: ['queue-waits'], alarm: 'queue-blocked' }],
      };
    },
  },
  {
    name: 'no-majority',
    nodes: 3,
    file: longLease,
    async stage(site) {
      const [master, slave, third] = await holdAtSlave(site);
      await site.kill(third);
      await site.kill(master);
      return { node: slave, incidents: [{ ...ofBroker, reasons: ['no-master'], alarm: 'no-majority' }] };
    },
  },
];

const linkTo = (uri: string) => ({
  destinations: limitWaits('far', 'bound'),
  links: [{ name: 'far', uri, host: '/', login: linkUser, passcode: { secret: 'link' } }],
});

const links: readonly Scene[] = [
  {
    name: 'slow-broker',
    nodes: 1,
    other: { destinations: [{ match: '/queue/refused', maxMessages: 1, whenFull: 'reject' }] },
    settings: (uri) => ({
      ...linkTo(uri),
      links: linkTo(uri).links.map((link) => ({ ...link, static: ['/queue/refused'] })),
    }),
    async stage(site, other) {
      await complete(other, await connectTo(other, 0), subscribeFrame('/queue/far', oneAtATime));
      await complete(site, await connectTo(site, 0), sendFrames('/queue/far', 3000) + sendFrames('/queue/refused', 3));
      const incidents = [
        { subject: '/queue/far', reasons: ['far-consumers'], alarm: 'link-stuck' },
        { subject: '/queue/refused', reasons: ['link-refused'], alarm: 'link-refused' },
      ] as const;
      return { node: 0, incidents };
    },
  },
  {
    name: 'long-outage',
    nodes: 1,
    file: journal({ hardLimitBytes: '8MiB' }),
    other: {},
    settings: linkTo,
    async stage(site, other) {
      const subscriber = await connectTo(other, 0, 'client-id:c\n');
      await complete(other, subscriber, subscribeFrame('/topic/far', 'activemq.subscriptionName:s\n'));
      const producer = await connectTo(site, 0);
      await site.until('the subscription to be known', async () => {
        await complete(site, producer, sendFrames('/topic/far'));
        return subscriber.frames.some(({ command }) => command === 'MESSAGE');
      });
      other.freeze(0);
      const isRefused = async (): Promise<boolean> =>
        (await complete(site, await connectTo(site, 0), large('/topic/far')())) !== null;
      while (!(await isRefused()));
      const incident = { subject: '/topic/far', about: null, text: /\/forward\// };
      return {
        node: 0,
        incidents: [{ ...incident, reasons: ['forwards-full'], alarm: 'forwards-full' }],
        tick: async (number) => {
          if (number % 40 === 0) await isRefused();
        },
      };
    },
  },
  {
    name: 'lost-broker',
    nodes: 1,
    other: {},
    settings: linkTo,
    async stage(site, other) {
      const [consumer, producer] = [await connectTo(other, 0), await connectTo(site, 0)];
      await complete(other, consumer, subscribeFrame('/queue/bound', '') + subscribeFrame('/queue/far', ''));
      await complete(site, producer, sendFrames('/queue/bound') + sendFrames('/queue/far'));
      await site.until(
        'the messages',
        () => consumer.frames.filter(({ command }) => command === 'MESSAGE').length === 2,
      );
      await site.until('their confirmation', async () => {
        const links = (await site.ask(0, 'GET /api/v1/links')) as readonly { bound: number }[];
        return links.every(({ bound }) => bound === 0);
      });
      other.freeze(0);
      await complete(site, producer, sendFrames('/queue/bound'));
      await site.until(
        'the end of the link',
        async () => !JSON.stringify(await site.ask(0, 'GET /api/v1/links')).includes('"open"'),
      );
      await complete(site, producer, sendFrames('/queue/far'));
      const incidents = [
        { subject: '/queue/bound', reasons: ['bound'], alarm: 'link-stuck' },
        { subject: '/queue/far', reasons: ['far-consumers-lost'], alarm: 'no-consumer' },
        { subject: '/queue/far', reasons: ['link-down'], alarm: 'link-down', about: 'far' },
      ] as const;
      return { node: 0, incidents };
    },
  },
];

export const scenes: readonly Scene[] = [clients, ...space, ...nodes, ...links];

/** These need a disk that hangs or fails. */
export const faultScenes: readonly Scene<MachineFaults>[] = [
  {
    name: 'hanging-disks',
    nodes: 3,
    file: longLease,
    async stage(site) {
      const node = await site.master();
      const connected: SiteClient[] = [];
      while (connected.length < 6) connected.push(await connectTo(site, node));
      const [worker, late, ...producers] = connected as [SiteClient, SiteClient, ...SiteClient[]];
      await complete(
        site,
        worker,
        sendFrames('/queue/done') + sendFrames('/queue/orders') + subscribeFrame('/queue/done'),
      );
      await site.until('its message', () => messagesOf(worker, '/queue/done').length > 0);
      for (const slave of [1, 2]) site.hangDisk((node + slave) % 3);
      createAcknowledger(worker, '/queue/done')();
      late.say(subscribeFrame('/queue/orders'));
      for (const producer of producers) producer.say(sendFrames('/queue/large', 9, '', 1_000_000));
      return {
        node,
        incidents: [
          { subject: '/queue/done', reasons: ['settling'], alarm: 'queue-blocked' },
          { subject: '/queue/orders', reasons: ['consumer-joining'], alarm: 'queue-blocked' },
          { subject: '/queue/large', reasons: ['producers-held'], alarm: 'clients-wait', about: `paris${node + 1}` },
        ],
      };
    },
  },
];
