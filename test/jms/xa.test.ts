/** XA branches through broken connections and dead nodes. `oracle/xa-sequences.ts` has the calls without failures. */
import t from 'tap';
import type { Test } from 'tap';

import { access } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';
import { startJava } from './java.ts';
import { JmsClient, nextText, outcomeOfCall, textsBefore } from './jms-client.ts';
import { depthAt, failoverUriOf, openWireUriOf, startJmsCluster } from './jms-cluster.ts';
import { OpenWireLine } from './openwire-line.ts';
import { ServerSessions, XaSession } from './xa-session.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import type { JmsConnectOptions } from './jms-client.ts';
import type { Step } from './openwire-line.ts';

t.setTimeout(0);
const java = startJava(t, '6');
const [operator, application] = access.users;
const users = [operator, ...['shop', 'stranger'].map((name) => ({ ...application, name }))];
const config = JSON.stringify({ users, permissions: access.permissions });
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

await t.test('two connections are two resource managers, so a branch never spans two nodes', async (t) => {
  const [receiver, neighbour, sender] = [await openXa(slave), await openXa(slave), await openXa(otherSlave)];
  t.strictSame([await receiver.isSameRM(neighbour), await receiver.isSameRM(sender)], [false, false]);
  await plain.send('apart', 'order');
  const consumer = await receiver.session.consumer('apart');
  for (const outcome of ['rollback', 'commit'] as const) {
    const [first, second] = [`${outcome} 1`, `${outcome} 2`];
    const order = await receiver.within(first, async () => nextText(consumer));
    await sender.within(second, async (session) => session.send('apart.out', order));
    t.strictSame([await receiver.prepare(first), await sender.prepare(second)], ['XA_OK', 'XA_OK']);
    t.strictSame([await receiver[outcome](first), await sender[outcome](second)], ['XA_OK', 'XA_OK']);
    t.strictSame(await drain('apart.out'), outcome === 'commit' ? ['order'] : [], outcome);
  }
  t.equal(await depthAt(cluster, 'apart'), 0);
});

await t.test("a user cannot see or finish another user's branch", async (t) => {
  const [shop, stranger] = [await openXa(slave), await openXa(slave, { login: ['stranger', 'test'] })];
  await shop.within('own', async (session) => session.send('own', 'invoice'));
  for (const isPrepared of [false, true]) {
    if (isPrepared) t.equal(await shop.prepare('own'), 'XA_OK');
    t.strictSame(await stranger.recover(), []);
    for (const call of ['commit', 'commitInOnePhase', 'rollback', 'forget'] as const)
      t.equal(await stranger[call]('own'), 'XAER_NOTA', call);
  }
  t.strictSame(await drain('own'), []);
  const recovery = await openXa(otherSlave);
  t.strictSame(await recovery.recover(), ['own']);
  t.equal(await recovery.commit('own'), 'XA_OK');
  t.strictSame(await drain('own'), ['invoice']);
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
