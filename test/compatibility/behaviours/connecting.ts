import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers, Version } from '../behaviour-client.ts';

/** Returns the result of a CONNECT with the headers in `change`, and without those in `without`. */
async function tryConnect(
  context: BehaviourContext,
  version: Version,
  change: Headers,
  without: readonly string[] = [],
): Promise<string> {
  const client = await context.openConnection(version);
  const { host, login, passcode } = context.server;
  const headers = Object.entries({ 'accept-version': version, host, login, passcode, ...change });
  client.say('CONNECT', Object.fromEntries(headers.filter(([name]) => !without.includes(name))));
  const answer = await client.describeReaction();
  const connected = client.raw.frames.find(({ command }) => command === 'CONNECTED');
  if (connected === undefined) return answer;
  return `CONNECTED, version ${connected.headers['version'] ?? 'absent'}`;
}

const versions: readonly Behaviour[] = [
  {
    id: 'connect-without-version',
    description: 'CONNECT without `accept-version`',
    observe: async (context) => tryConnect(context, '1.2', {}, ['accept-version']),
    note: 'A client without `accept-version` uses STOMP 1.0 (STOMP 1.2, Protocol Negotiation).',
  },
  {
    id: 'connect-all-versions',
    description: 'CONNECT with `accept-version:1.0,1.1,1.2`',
    observe: async (context) => tryConnect(context, '1.2', { 'accept-version': '1.0,1.1,1.2' }),
  },
  {
    id: 'connect-1.1',
    description: 'CONNECT with `accept-version:1.1`',
    observe: async (context) => tryConnect(context, '1.1', {}),
  },
  {
    id: 'connect-unknown-version',
    description: 'CONNECT with `accept-version:9.9`',
    observe: async (context) => tryConnect(context, '1.2', { 'accept-version': '9.9' }),
    note: 'The server must send an ERROR, and close the connection (STOMP 1.2, Protocol Negotiation).',
  },
  {
    id: 'connect-some-unknown-version',
    description: 'CONNECT with `accept-version:1.1,9.9`',
    observe: async (context) => tryConnect(context, '1.1', { 'accept-version': '1.1,9.9' }),
  },
];

export const connectingSection: Section = {
  title: 'Connecting',
  behaviours: [
    ...versions,
    {
      id: 'stomp-command',
      description: 'STOMP frame instead of CONNECT',
      observe: async (context) => {
        const client = await context.openConnection();
        const { host, login, passcode } = context.server;
        client.say('STOMP', { 'accept-version': '1.2', host, login, passcode });
        return (await client.connected()).command;
      },
    },
    {
      id: 'connect-without-host',
      description: 'CONNECT 1.2 without `host`',
      observe: async (context) => tryConnect(context, '1.2', {}, ['host']),
      note: 'STOMP 1.2 requires the header, but no broker enforces this.',
    },
    {
      id: 'connect-other-host',
      description: 'CONNECT with `host:elsewhere.example`',
      observe: async (context) => tryConnect(context, '1.2', { host: 'elsewhere.example' }),
      note: 'In RabbitMQ, `host` selects a virtual host. Lockstep checks `host` only if `virtualHosts` or `hosts` is configured.',
    },
    {
      id: 'connect-line-ends',
      description: 'CONNECT 1.2 with CR LF line ends, after empty lines',
      observe: async (context) => {
        const client = await context.openConnection();
        const { host, login, passcode } = context.server;
        const lines = [
          'CONNECT',
          'accept-version:1.2',
          `host:${host}`,
          `login:${login}`,
          `passcode:${passcode}`,
          '',
          '',
        ];
        client.raw.say(`\n\r\n${lines.join('\r\n')}\0`);
        return (await client.connected()).command;
      },
    },
    {
      id: 'connected-headers',
      description: 'Headers of CONNECTED 1.2, if the client requests heart-beats',
      observe: async (context) => {
        const client = await context.openConnection();
        client.connect({ 'heart-beat': '10000,10000' });
        return Object.keys((await client.connected()).headers)
          .toSorted()
          .join(', ');
      },
      note: "`failover` lists the broker's nodes for clients that support this header.",
    },
    {
      id: 'session-letters',
      description: '`session` of CONNECTED contains neither `:` nor `\\`',
      observe: async (context) => {
        const client = await context.openConnection();
        client.connect();
        return /^[^:\\]+$/.test((await client.connected()).headers['session'] ?? ':') ? 'yes' : 'no';
      },
      note: 'Net::Stomp uses it in the ids of receipts without escaping.',
    },
    {
      id: 'frame-end',
      description: 'CONNECTED has a line end after its NUL',
      observe: async (context) => {
        const client = await context.openConnection();
        const chunks: Buffer[] = [];
        client.raw.socket.on('data', (chunk: Buffer) => chunks.push(chunk));
        client.connect();
        await client.connected();
        await client.waitForSilence();
        return /^[^\0]*\0\r?\n/.test(Buffer.concat(chunks).toString('latin1')) ? 'yes' : 'no';
      },
      note: "PHP's extension waits for this line end.",
    },
    {
      id: 'connect-wrong-passcode',
      description: 'CONNECT with a wrong passcode',
      observe: async (context) => tryConnect(context, '1.2', { passcode: 'wrong' }),
      note: 'RabbitMQ leaves the connection open, but does not answer any more.',
    },
    {
      id: 'connect-client-id-twice',
      description: 'CONNECT with the `client-id` of another open connection',
      observe: async (context) => {
        await context.client('1.2', { 'client-id': context.tag });
        return tryConnect(context, '1.2', { 'client-id': context.tag });
      },
      note: 'In Lockstep, the `client-id` identifies the owner of durable subscriptions. RabbitMQ does not know the header.',
    },
    {
      id: 'disconnect-without-receipt',
      description: 'Connection after a DISCONNECT without `receipt`',
      observe: async (context) => {
        const client = await context.client();
        client.say('DISCONNECT');
        return (await client.ends()) ? 'closed' : 'open';
      },
    },
    {
      id: 'half-closed',
      description: 'SEND with `receipt` by a client that ends its side of the connection immediately afterwards',
      observe: async (context) => {
        const client = await context.client();
        client.say('SEND', { destination: context.queue(), receipt: 'r' }, '1');
        client.raw.socket.end();
        await client.ends();
        const receipt = client.raw.count('RECEIPT') === 1 ? 'RECEIPT' : 'no RECEIPT';
        const other = await context.client();
        await other.subscribe(context.queue());
        return `${(await other.messages(1)).length === 1 ? 'accepted' : 'lost'}, ${receipt}`;
      },
      note: 'Lockstep processes all frames before the end, and answers a client that still reads.',
    },
    {
      id: 'connect-twice',
      description: 'A second CONNECT on a connection',
      observe: async (context) => {
        const client = await context.client();
        client.connect();
        return client.describeReaction();
      },
      note: 'STOMP allows only one CONNECT per connection.',
    },
    {
      id: 'frame-before-connect',
      description: 'SEND before CONNECT',
      observe: async (context) => {
        const client = await context.openConnection();
        client.say('SEND', { destination: context.queue() }, 'early');
        return client.describeReaction();
      },
      note: 'Lockstep closes the connection after every ERROR, as STOMP requires.',
    },
  ],
};

async function negotiateHeartBeat(context: BehaviourContext, offer: string | null): Promise<string> {
  const client = await context.openConnection();
  client.connect(offer === null ? {} : { 'heart-beat': offer });
  return (await client.connected()).headers['heart-beat'] ?? 'no header';
}

async function offerHeartBeat(context: BehaviourContext, offer: string): Promise<string> {
  return tryConnect(context, '1.2', { 'heart-beat': offer });
}

export const heartBeatSection: Section = {
  title: 'Heart-beats',
  behaviours: [
    {
      id: 'heart-beat-both',
      description: '`heart-beat` of CONNECTED, if the client sends `4000,7000`',
      observe: async (context) => negotiateHeartBeat(context, '4000,7000'),
    },
    {
      id: 'heart-beat-only-server',
      description: '`heart-beat` of CONNECTED, if the client sends `0,7000`',
      observe: async (context) => negotiateHeartBeat(context, '0,7000'),
    },
    {
      id: 'heart-beat-tiny',
      description: '`heart-beat` of CONNECTED, if the client sends `1,1`',
      observe: async (context) => negotiateHeartBeat(context, '1,1'),
      note: "Lockstep's shortest interval is 100 ms in both directions.",
    },
    {
      id: 'heart-beat-none',
      description: '`heart-beat` of CONNECTED 1.2, if the client sends no such header',
      observe: async (context) => negotiateHeartBeat(context, null),
    },
    {
      id: 'heart-beat-1.0',
      description: '`heart-beat` of CONNECTED 1.0, if the client sends `4000,7000`',
      observe: async (context) => {
        const client = await context.openConnection('1.0');
        client.connect({ 'heart-beat': '4000,7000' });
        return (await client.connected()).headers['heart-beat'] ?? 'no header';
      },
      note: 'STOMP 1.0 has no heart-beats.',
    },
    {
      id: 'heart-beat-from-server',
      description: 'The server sends heart-beats if the client requests one every 500 ms',
      observe: async (context) => {
        const client = await context.client('1.2', { 'heart-beat': '0,500' });
        return (await client.hearsBeats(2, 2_600)) ? 'yes' : `only ${client.raw.beats}`;
      },
    },
    {
      id: 'heart-beat-broken',
      note: 'A client whose timers are only slow, as in a hidden tab of a browser, learns the reason from Lockstep.',
      description: 'Connection of a client that announced heart-beats every 500 ms, and is silent for 4 s',
      observe: async (context) => {
        const client = await context.client('1.2', { 'heart-beat': '500,0' });
        const ended = await client.ends(4_000);
        const error = client.raw.count('ERROR') > 0 ? 'ERROR, ' : '';
        return `${error}${ended ? 'closed' : 'open'}`;
      },
    },
    {
      id: 'heart-beat-kept',
      description: 'Connection of a client that announced heart-beats every 500 ms, and sends only line ends for 2.5 s',
      observe: async (context) => {
        const client = await context.client('1.2', { 'heart-beat': '500,0' });
        for (let i = 0; i < 10; i++) {
          client.raw.say('\n');
          if (await client.endedWithin(250)) return 'closed';
        }
        return 'open';
      },
    },
    {
      id: 'heart-beat-negative',
      description: 'CONNECT with `heart-beat:-1,0`',
      observe: async (context) => offerHeartBeat(context, '-1,0'),
      note: 'Lockstep requires two numbers of milliseconds.',
    },
    {
      id: 'heart-beat-words',
      description: 'CONNECT with `heart-beat:often`',
      observe: async (context) => offerHeartBeat(context, 'often'),
      note: 'As above.',
    },
  ],
};
