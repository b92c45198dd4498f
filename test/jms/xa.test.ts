/** XA branches through broken connections and dead nodes. `oracle/xa-sequences.ts` has the calls without failures. */
import t from 'tap';
import type { Test } from 'tap';

import { access } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';
import { startJava } from './java.ts';
import { JmsClient, nextText, outcomeOfCall, textsBefore } from './jms-client.ts';
import { depthAt, failoverUriOf, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { OpenWireLine } from './openwire-line.ts';
import { untilBuffered } from './worker.ts';
import { atomikosFormat, narayanaFormat, ServerSessions, XaSession } from './xa-session.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { JavaConsumer } from './jms-api.ts';
import type { JmsConnectOptions } from './jms-client.ts';
import type { Step } from './openwire-line.ts';

t.setTimeout(0);
const java = startJava(t, '6');
const [operator, application] = access.users;
const users = [operator, ...['shop', 'stranger'].map((name) => ({ ...application, name }))];
const adapter = { ...application, name: 'adapter', groups: ['apps', 'recovery'] };
const config = JSON.stringify({
  users: [...users, adapter],
  permissions: access.permissions,
  xaRecovery: { groups: ['recovery'] },
});
const cluster = await startJmsCluster({ nodes: 3, config, login: 'operator:test' });
t.teardown(async () => cluster.stop(!t.passing()));
const master = await cluster.connected();
const [slave, otherSlave] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];

async function connect(uri: string, wishes: JmsConnectOptions = {}): Promise<JmsClient> {
  const options = { 'redeliveryPolicy.initialRedeliveryDelay': 0, 'redeliveryPolicy.redeliveryDelay': 0 };
  return JmsClient.connect(java, uri, { login: ['shop', 'test'], options, ...wishes });
}

async function openXa(node: ProcessNode, wishes: JmsConnectOptions = {}): Promise<XaSession> {
  return XaSession.open(await connect(openWireUriOf(node), { ...wishes, isXa: true }));
}

let plain = await (await connect(openWireUriOf(master))).session();

/** Takes all messages that the queue gives to a new consumer. */
async function drain(queue: string): Promise<readonly string[]> {
  await plain.send(queue, 'last');
  const consumer = await plain.consumer(queue);
  const texts = await textsBefore('last', consumer);
  await consumer.close();
  return texts;
}

/** Starts a branch, relays an order in it, and resolves with the session. The branch has not ended. */
type Begin = (branch: string) => Promise<XaSession>;

const consumers = {
  'a consumer': async (client: JmsClient, queue: string): Promise<Begin> => {
    const xa = await XaSession.open(client);
    const consumer = await xa.session.consumer(queue);
    return async (branch) => {
      await xa.start(branch);
      await xa.session.send(`${queue}.out`, await nextText(consumer));
      return xa;
    };
  },
  'a connection consumer': async (client: JmsClient, queue: string): Promise<Begin> => {
    const server = await ServerSessions.open(client, queue, 3);
    return async (branch) => {
      const xa = await server.ready();
      await xa.start(branch);
      for (const order of await server.run(xa)) await xa.session.send(`${queue}.out`, await order.getText());
      return xa;
    };
  },
} as const;

let relays = 0;

/** A client with `failover:` that relays one order. Each cut of its line takes it to another node. */
class Relay {
  /** The name of its queue, and of its first branch. */
  readonly name = `orders${++relays}`;
  #line!: OpenWireLine;
  #begin!: Begin;
  #client!: JmsClient;

  static async start(t: Test, kind: keyof typeof consumers): Promise<Relay> {
    const relay = new Relay();
    relay.#line = await OpenWireLine.open([slave, master, otherSlave].map(openWireUriOf));
    t.teardown(async () => relay.#line.close());
    relay.#client = await connect(failoverUriOf(relay.#line.uris), { isXa: true });
    await plain.send(relay.name, 'order');
    relay.#begin = await consumers[kind](relay.#client, relay.name);
    return relay;
  }

  async begin(branch = this.name): Promise<XaSession> {
    return this.#begin(branch);
  }

  async beginAndEnd(): Promise<XaSession> {
    const xa = await this.begin();
    await xa.end(this.name);
    return xa;
  }

  /** Loses the frame of this step, which the call causes. */
  async lose<T>(step: Step, call: () => Promise<T>): Promise<T> {
    const [result] = await Promise.all([call(), this.#line.holdAt(step).then(() => this.#line.cut())]);
    return result;
  }

  /** Resolves when the broker has seen the replay. */
  async reconnect(xa: XaSession): Promise<void> {
    await this.lose('RECOVER', async () => xa.recover());
  }

  /** Relays the order in a new branch. After a fail-over, the client or the broker may roll one more branch back. */
  async repeat(t: Test): Promise<void> {
    const attempt = async (branch: string): Promise<string> => {
      const xa = await this.#begin(branch);
      const hasEnded = (await outcomeOfCall(xa.end(branch))) === 'ok';
      if (hasEnded && (await xa.prepare(branch)) === 'XA_OK') return xa.commit(branch);
      await xa.rollback(branch);
      return 'XA_RB';
    };
    const outcome = await attempt(`${this.name} 2`);
    t.equal(outcome === 'XA_RB' ? await attempt(`${this.name} 3`) : outcome, 'XA_OK', 'a further attempt commits');
  }

  async checkDone(t: Test): Promise<void> {
    const xa = await XaSession.open(this.#client);
    await this.reconnect(xa);
    t.strictSame(await xa.recover(this.name), [], 'nothing is in doubt, even after a further replay');
    await this.#client.close();
    t.strictSame(await drain(`${this.name}.out`), ['order'], 'one invoice');
    t.equal(await depthAt(cluster, this.name), 0, 'no order');
    t.strictSame(await drain('ActiveMQ.DLQ'), [], 'no dead letter');
    t.strictSame(this.#client.heard, [], 'the ExceptionListener has heard nothing');
  }
}

/** Each leaves the order relayed. */
const replays: Readonly<Record<string, (t: Test, relay: Relay) => Promise<void>>> = {
  'a replayed branch that was not prepared votes for rollback': async (t, relay) => {
    const xa = await relay.beginAndEnd();
    t.equal(await relay.lose('PREPARE', async () => xa.prepare(relay.name)), 'XA_RB');
    await relay.repeat(t);
  },
  'a replayed branch does not commit in one phase': async (t, relay) => {
    const xa = await relay.beginAndEnd();
    await relay.reconnect(xa);
    t.equal(await xa.commitInOnePhase(relay.name), 'XA_RB');
    await relay.repeat(t);
  },
  'a branch whose acknowledgement is lost votes for rollback': async (t, relay) => {
    const xa = await relay.begin();
    await relay.lose('ACK', async () => xa.end(relay.name));
    t.equal(await xa.prepare(relay.name), 'XA_RB');
    await xa.rollback(relay.name);
    await relay.repeat(t);
  },
  'a replay of a prepared branch changes nothing': async (t, relay) => {
    const xa = await relay.beginAndEnd();
    t.equal(await xa.prepare(relay.name), 'XA_OK');
    await relay.reconnect(xa);
    t.strictSame(await drain(`${relay.name}.out`), [], 'its send is hidden');
    t.equal(await relay.lose('COMMIT', async () => xa.commit(relay.name)), 'XA_OK');
  },
  'a prepared branch is rolled back after a replay': async (t, relay) => {
    const xa = await relay.beginAndEnd();
    t.equal(await xa.prepare(relay.name), 'XA_OK');
    t.equal(await relay.lose('the answer to ROLLBACK', async () => xa.rollback(relay.name)), 'XA_OK');
    await relay.repeat(t);
  },
  'a replay does not revive a branch that recovery has rolled back': async (t, relay) => {
    const [xa, recovery] = [await relay.beginAndEnd(), await openXa(otherSlave)];
    t.equal(await xa.prepare(relay.name), 'XA_OK');
    t.equal(await recovery.rollback(relay.name), 'XA_OK');
    await relay.reconnect(xa);
    t.strictSame(await recovery.recover(relay.name), []);
    await relay.repeat(t);
  },
  'a replay does not revive a branch that recovery has committed': async (t, relay) => {
    const [xa, recovery] = [await relay.beginAndEnd(), await openXa(otherSlave)];
    t.equal(await xa.prepare(relay.name), 'XA_OK');
    t.equal(await recovery.commit(relay.name), 'XA_OK');
  },
  'lost answers to PREPARE and COMMIT are repeated': async (t, relay) => {
    const xa = await relay.beginAndEnd();
    t.equal(await relay.lose('the answer to PREPARE', async () => xa.prepare(relay.name)), 'XA_OK');
    t.equal(await relay.lose('the answer to COMMIT', async () => xa.commit(relay.name)), 'XA_OK');
  },
  'the client gives up a commit in one phase whose answer is lost': async (t, relay) => {
    const xa = await relay.beginAndEnd();
    t.equal(
      await relay.lose('the answer to COMMIT_ONE_PHASE', async () => xa.commitInOnePhase(relay.name)),
      'XAER_RMFAIL',
    );
  },
};

for (const kind of ['a consumer', 'a connection consumer'] as const) {
  for (const [name, play] of Object.entries(replays)) {
    await t.test(`${name}, with ${kind}`, async (t) => {
      const relay = await Relay.start(t, kind);
      await play(t, relay);
      await relay.checkDone(t);
    });
  }
}

await t.test('a bean gets an order again while it still works on it, and only the second branch commits', async (t) => {
  const relay = await Relay.start(t, 'a connection consumer');
  const slow = await relay.begin();
  await relay.reconnect(slow);
  await relay.repeat(t);
  await slow.end(relay.name);
  t.equal(await slow.prepare(relay.name), 'XA_RB');
  await relay.checkDone(t);
});

await t.test('a consumer whose failed branch is not rolled back commits nothing, and is closed', async (t) => {
  const relay = await Relay.start(t, 'a consumer');
  const xa = await relay.begin();
  await relay.reconnect(xa);
  t.match(await outcomeOfCall(xa.end(relay.name)), /not replayed/);
  // From here on, the client sends no acknowledgements.
  await relay.begin('silent');
  await xa.end('silent');
  t.equal(await xa.prepare('silent'), 'XA_RB');
  await until('the client to hear of the close', () => xa.session.client.heard.length > 0);
  t.match(xa.session.client.heard[0]!.message, /it is closed. Create it again/);
  t.strictSame([await drain(`${relay.name}.out`), await depthAt(cluster, relay.name)], [[], 1]);
  await xa.session.client.close();
});

await t.test(
  'the connections of one user are one resource manager, until another manager than Atomikos begins',
  async (t) => {
    const [first, second, stranger] = [
      await openXa(slave),
      await openXa(otherSlave),
      await openXa(slave, { login: ['stranger', 'test'] }),
    ];
    const compare = async (): Promise<boolean[]> => [await first.isSameRM(second), await first.isSameRM(stranger)];
    t.strictSame(await compare(), [true, false]);
    for (const [format, expected] of [
      [atomikosFormat, true],
      [1, false],
    ] as const) {
      first.format = format;
      await first.within('empty', async () => {});
      t.equal(await first.prepare('empty'), 'XA_RDONLY');
      t.strictSame(await compare(), [expected, false]);
    }
  },
);

let joins = 0;

/** One connection receives two orders and sends a note, and one at another node joins the branch and sends invoices. */
class Join {
  readonly name = `joined${++joins}`;
  receiver!: XaSession;
  sender!: XaSession;
  /** The receiver's connections pass it. */
  line!: OpenWireLine;
  #consumer!: JavaConsumer;

  static async start(t: Test, hasFailover = false, nodes = [slave, master]): Promise<Join> {
    const join = new Join();
    join.line = await OpenWireLine.open(nodes.map(openWireUriOf));
    t.teardown(async () => join.line.close());
    const uri = hasFailover ? failoverUriOf(join.line.uris) : join.line.uris[0]!;
    join.receiver = await XaSession.open(await connect(uri, { isXa: true }));
    join.sender = await openXa(otherSlave);
    for (const order of ['1', '2']) await plain.send(join.name, order);
    join.#consumer = await join.receiver.session.consumer(join.name);
    return join;
  }

  async untilBuffered(): Promise<void> {
    await untilBuffered(this.#consumer, 2);
  }

  async receive(branch = this.name): Promise<void> {
    await this.receiver.within(branch, async (session) =>
      session.send(`${this.name}.out`, `got ${await nextText(this.#consumer)} and ${await nextText(this.#consumer)}`),
    );
  }

  async send(branch = this.name, to = `${this.name}.out`): Promise<void> {
    await this.sender.within(branch, async (session) => session.send(to, 'invoice'), 'join');
  }

  async work(branch = this.name): Promise<void> {
    await this.receive(branch);
    await this.send(branch);
  }

  /** The orders that are left, and the messages that have arrived. */
  async results(): Promise<unknown> {
    return { orders: await depthAt(cluster, this.name), sent: await drain(`${this.name}.out`) };
  }
}

const [whole, nothing] = [
  { orders: 0, sent: ['got 1 and 2', 'invoice'] },
  { orders: 2, sent: [] },
];

for (const over of ['receiver', 'sender'] as const) {
  await t.test(`a joined branch is rolled back and committed whole, over the ${over}'s connection`, async (t) => {
    const join = await Join.start(t);
    const xa = join[over];
    await join.work('unprepared');
    t.equal(await xa.rollback('unprepared'), 'XA_OK');
    await join.work(`prepared ${over}`);
    t.strictSame([await xa.prepare(`prepared ${over}`), await xa.rollback(`prepared ${over}`)], ['XA_OK', 'XA_OK']);
    t.strictSame(await join.results(), nothing);
    await join.work();
    t.equal(await xa.prepare(join.name), 'XA_OK');
    t.strictSame([await xa.recover(join.name), await join.results()], [[join.name], nothing]);
    t.equal(await xa.commit(join.name), 'XA_OK');
    t.strictSame(await join.results(), whole);
    t.strictSame([join.receiver.session.client.heard, join.sender.session.client.heard], [[], []]);
  });
}

await t.test("Narayana's connections stay one resource manager until their joined branch is finished", async (t) => {
  const join = await Join.start(t);
  const { receiver, sender, name } = join;
  const idle = await openXa(master);
  for (const xa of [receiver, sender]) xa.format = narayanaFormat;
  await join.work();
  t.ok(await receiver.isSameRM(sender));
  t.strictSame([await receiver.commitInOnePhase(name), await join.results()], ['XA_OK', whole]);
  await sender.recover();
  t.strictSame([await receiver.isSameRM(idle), await sender.isSameRM(idle)], [false, false]);
});

await t.test('a joined branch is committed in one phase, over any connection', async (t) => {
  for (const over of ['receiver', 'sender', 'a third', 'one that has joined without work'] as const) {
    const join = await Join.start(t);
    const xa = over === 'receiver' || over === 'sender' ? join[over] : await openXa(master);
    await join.work();
    if (over === 'one that has joined without work') await xa.within(join.name, async () => {}, 'join');
    t.strictSame([await xa.commitInOnePhase(join.name), await join.results()], ['XA_OK', whole], over);
  }
});

await t.test('a connection without work does not vote read-only for the work of another', async (t) => {
  const join = await Join.start(t);
  await join.receive();
  await join.sender.within(join.name, async () => {}, 'join');
  t.strictSame([await join.sender.prepare(join.name), await join.sender.commit(join.name)], ['XA_OK', 'XA_OK']);
  t.strictSame(await join.results(), { orders: 0, sent: ['got 1 and 2'] });
});

await t.test('a prepared branch outlasts the connection of a part', async (t) => {
  for (const [decision, results] of [
    ['commit', whole],
    ['rollback', nothing],
  ] as const) {
    const join = await Join.start(t);
    await join.work();
    t.equal(await join.sender.prepare(join.name), 'XA_OK');
    join.line.cut();
    t.strictSame([await join.sender[decision](join.name), await join.results()], ['XA_OK', results]);
  }
});

/** Each loses a part, and leaves the end of the branch to the sender. */
const losses: Readonly<Record<string, readonly [cause: RegExp, lose: (join: Join) => Promise<void>]>> = {
  'a connection that ends before the other joins': [
    /has ended/,
    async (join) => {
      await join.receive();
      join.line.cut();
      await until('the receiver to fail', () => join.receiver.session.client.heard.length > 0);
      await join.send();
    },
  ],
  'a connection that ends after the other has joined': [
    /has ended/,
    async (join) => {
      await join.work();
      join.line.cut();
    },
  ],
  'a connection that ends before the other joins without work': [
    /has ended/,
    async (join) => {
      await join.receive();
      join.line.cut();
      await join.sender.within(join.name, async () => {}, 'join');
    },
  ],
  'a connection that loses its acknowledgements, and whose `end` fails': [
    /has ended/,
    async (join) => {
      await Promise.all([outcomeOfCall(join.receive()), join.line.holdAt('ACK').then(() => join.line.cut())]);
      await join.send();
    },
  ],
  'a message that is refused': [
    /no write permission/,
    async (join) => {
      await join.receiver.within(join.name, async (session) => session.send('operations.x', 'note'));
      await join.send();
    },
  ],
  'a part that has not ended': [
    /has not ended/,
    async (join) => {
      await join.receive();
      await join.receiver.start(join.name, 'join');
      await join.receiver.recover();
      await join.send();
    },
  ],
};

for (const [name, [cause, lose]] of Object.entries(losses)) {
  await t.test(`a joined branch is rolled back after ${name}`, async (t) => {
    for (const call of ['prepare', 'commitInOnePhase'] as const) {
      const join = await Join.start(t);
      await lose(join);
      t.strictSame([await join.sender[call](join.name), await join.results()], ['XA_RB', nothing], call);
      t.match(join.sender.lastRefusal, cause);
    }
  });
}

await t.test('the parts that a client replays change no decided branch, and fail an undecided one', async (t) => {
  const join = await Join.start(t, true);
  const { receiver, sender, name } = join;
  const earlier = Array.from({ length: 12 }, (_, i) => `${name} ${i}`);
  for (const branch of earlier) {
    await receiver.within(branch, async (session) => session.send(`${name}.out`, branch));
    await sender.within(branch, async () => {}, 'join');
    t.equal(await sender.prepare(branch), 'XA_OK');
    if (branch !== earlier.at(-1)) await sender.commit(branch);
  }
  await join.work();
  await Promise.all([receiver.recover(), join.line.holdAt('RECOVER').then(() => join.line.cut())]);
  t.equal(await sender.commitInOnePhase(name), 'XA_RB');
  t.strictSame(await sender.recover(name), [earlier.at(-1)]);
  for (const branch of earlier) t.equal(await sender.commit(branch), 'XA_OK');
  t.strictSame(await join.results(), { orders: 2, sent: earlier });
  await receiver.session.client.close();
});

await t.test('after a fail-over, Atomikos ignores that `end` throws, and its commit fails', async (t) => {
  const join = await Join.start(t, true);
  const { receiver, sender, name } = join;
  for (const xa of [receiver, sender]) xa.format = atomikosFormat;
  await join.untilBuffered();
  await Promise.all([receiver.recover(), join.line.holdAt('RECOVER').then(() => join.line.cut())]);
  await join.untilBuffered();
  const attempt = async (branch: string): Promise<readonly string[]> => {
    const end = await outcomeOfCall(join.receive(branch));
    await join.send(branch);
    return [end.includes('not replayed') ? 'thrown' : end, await sender.commitInOnePhase(branch)];
  };
  t.strictSame(await attempt(`${name} 1`), ['thrown', 'XA_RB']);
  t.strictSame([await attempt(`${name} 2`), await join.results()], [['ok', 'XA_OK'], whole]);
  await receiver.session.client.close();
});

await t.test(
  'a part that the client has rolled back without the broker leaves its messages to the next branch',
  async (t) => {
    const join = await Join.start(t);
    const line = await OpenWireLine.open([openWireUriOf(master)]);
    t.teardown(async () => line.close());
    const lost = await XaSession.open(await connect(line.uris[0]!, { isXa: true }));
    await join.receive(`${join.name} 1`);
    await lost.within(`${join.name} 1`, async () => {}, 'join');
    line.cut();
    await until('the connection to fail', () => lost.session.client.heard.length > 0);
    t.equal(await lost.commitInOnePhase(`${join.name} 1`), 'XAER_RMFAIL');
    await join.work();
    t.strictSame([await join.sender.commitInOnePhase(join.name), await join.results()], ['XA_OK', whole]);
    t.equal(await join.sender.commitInOnePhase(`${join.name} 1`), 'XA_RB');
  },
);

for (const sent of [['request'], []]) {
  const work = sent.length > 0 ? 'sending' : 'polling';
  await t.test(`after a fail-over, Atomikos can go on ${work} beside a consumer that it does not use`, async (t) => {
    const join = await Join.start(t, true);
    const { receiver, name } = join;
    receiver.format = atomikosFormat;
    await join.untilBuffered();
    await Promise.all([receiver.recover(), join.line.holdAt('RECOVER').then(() => join.line.cut())]);
    await join.untilBuffered();
    let attempts = 0;
    await until('a branch to commit', async () => {
      const branch = `${name} ${attempts++}`;
      await receiver.within(branch, async (session) => {
        for (const text of sent) await session.send(`${name}.out`, text);
      });
      return (await receiver.commitInOnePhase(branch)) === 'XA_OK';
    });
    t.strictSame(await join.results(), { orders: 2, sent });
    t.match(receiver.session.client.heard, [{ message: /Create it again/ }]);
    await receiver.session.client.close();
  });
}

await t.test("only a group in `xaRecovery` sees and finishes another user's branch", async (t) => {
  const [shop, stranger] = [await openXa(slave), await openXa(slave, { login: ['stranger', 'test'] })];
  const recovery = await openXa(otherSlave, { login: ['adapter', 'test'] });
  for (const [decision, sent] of [
    ['commit', ['invoice']],
    ['rollback', []],
  ] as const) {
    await shop.within(decision, async (session) => session.send('own', 'invoice'));
    for (const answer of ['XAER_NOTA', 'XAER_RMFAIL']) {
      if (answer === 'XAER_RMFAIL') t.equal(await shop.prepare(decision), 'XA_OK');
      t.strictSame(await stranger.recover(), []);
      for (const call of ['commit', 'commitInOnePhase', 'rollback', 'forget', 'prepare'] as const)
        t.equal(await stranger[call](decision), answer, call);
    }
    t.match(stranger.lastRefusal, /xaRecovery\.groups/);
    t.strictSame([await recovery.recover(), await drain('own')], [[decision], []]);
    t.equal(await recovery[decision](decision), 'XA_OK');
    t.strictSame([await shop.recover(), await drain('own')], [[], sent]);
  }
});

await t.test(
  'a joined branch is rolled back if the node of a part dies, and the shared id follows its start',
  async (t) => {
    const join = await Join.start(t);
    const [idle, before] = [await openXa(master), await openXa(otherSlave)];
    await join.work();
    await cluster.kill(slave);
    t.strictSame([await join.sender.commitInOnePhase(join.name), await join.results()], ['XA_RB', nothing]);
    cluster.revive(slave);
    await cluster.connected();
    const after = await openXa(slave);
    for (const xa of [idle, before]) await xa.recover();
    t.strictSame([await after.isSameRM(idle), await after.isSameRM(before)], [true, true]);
  },
);

await t.test('a master that was replaced while it was frozen does not find a branch empty', async (t) => {
  for (const call of ['prepare', 'commitInOnePhase'] as const) {
    const name = `frozen.${call}`;
    const frozen = await cluster.connected();
    const idle = await openXa(frozen);
    await idle.within(name, async () => {});
    cluster.signal(frozen, 'SIGSTOP');
    const sender = await openXa(await cluster.master(frozen));
    await sender.within(name, async (session) => session.send(name, 'invoice'), 'join');
    const answer = idle[call](name);
    await sender.recover();
    cluster.signal(frozen, 'SIGCONT');
    t.equal(await answer, 'XA_OK', call);
    if (call === 'prepare') await idle.commit(name);
    t.strictSame(await drain(name), ['invoice']);
  }
});

await t.test('prepared branches outlast a kill of all nodes', async (t) => {
  for (const name of ['committed', 'rolledBack', 'unprepared']) {
    const xa = await openXa(slave, { clientId: name });
    const sources = [await xa.session.consumer(name), await xa.session.durable(`topic://${name}`, 'news')];
    await plain.send(`${name},topic://${name}`, 'order');
    await xa.within(name, async (session) => {
      for (const source of sources) await session.send(`${name}.out`, await nextText(source));
    });
    if (name !== 'unprepared') t.equal(await xa.prepare(name), 'XA_OK');
  }
  await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node)));
  for (const node of cluster.nodes) cluster.revive(node);
  await cluster.connected();
  plain = await (await connect(openWireUriOf(master))).session();

  /** Takes what the queue, the subscription and the queue of invoices give. */
  const drainAll = async (name: string): Promise<readonly (readonly string[])[]> => {
    const session = await (await connect(openWireUriOf(master), { clientId: name })).session();
    const subscriber = await session.durable(`topic://${name}`, 'news');
    await session.send(`topic://${name}`, 'last');
    const news = await textsBefore('last', subscriber);
    await session.client.close();
    return [await drain(name), news, await drain(`${name}.out`)];
  };
  const managers = await Promise.all(cluster.nodes.map(async (node) => openXa(node)));
  for (const xa of managers)
    t.strictSame(await xa.recover(), ['committed', 'rolledBack'], 'no finished branch is back');
  t.strictSame(await drainAll('unprepared'), [['order'], ['order'], []]);
  for (const name of ['committed', 'rolledBack']) t.strictSame(await drainAll(name), [[], [], []], 'in doubt');
  t.equal(await managers[0]!.commit('committed'), 'XA_OK');
  t.equal(await managers[1]!.rollback('rolledBack'), 'XA_OK');
  t.strictSame(await drainAll('committed'), [[], [], ['order', 'order']]);
  t.strictSame(await drainAll('rolledBack'), [['order'], ['order'], []]);
  t.strictSame(await managers[2]!.recover(), []);
});
