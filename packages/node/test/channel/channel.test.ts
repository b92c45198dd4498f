import { deepStrictEqual } from 'node:assert';

import type { MasterMessage, NodeMessage } from '@lockstep/core';
import { encodeText, silentLogger } from '@lockstep/kernel';
import type { Clock, Connection, NodeId } from '@lockstep/kernel';
import type { LeadershipState } from '@lockstep/raft-log';
import { Recorder, SimWorld } from '@lockstep/testkit';
import type { SimHost } from '@lockstep/testkit';
import t from 'tap';

import { NodeChannels } from '../../src/channel/node-channels.ts';
import { MasterConnection } from '../../src/master/master-connection.ts';

const port = 1;
const limits = { frameBytesMax: 1024 * 1024, unsentBytesMax: 1024 * 1024 };

/** Node `b`, which is connected to the channels of master `a` over a simulated network. */
class Bench {
  readonly world: SimWorld;
  readonly channels: NodeChannels;
  readonly masterConnection: MasterConnection;
  /** Events on the master. */
  readonly atMaster: string[] = [];
  /** Events on the node. */
  readonly atNode: string[] = [];
  readonly warnings: string[] = [];
  readonly received: NodeMessage[] = [];
  leading: boolean = true;
  /** Whether the master accepts the node's messages. */
  isAccepting: boolean = true;
  dials = 0;
  /** Further turns of the event loop that the master has requested, to continue reading. */
  masterTurns = 0;
  /** Further turns that the node has requested, to continue writing. */
  nodeTurns = 0;
  readonly #master: SimHost;
  readonly #dial: () => Promise<Connection>;

  constructor(seed: number) {
    this.world = new SimWorld(seed);
    const master = this.world.host('a').start();
    this.#master = master.host;
    const node = this.world.host('b').start();
    const logger = { ...silentLogger, warn: (message: string) => void this.warnings.push(message) };
    this.channels = new NodeChannels({
      clock: {
        atNextTurn: (callback) => {
          this.masterTurns++;
          master.clock.atNextTurn(callback);
        },
      },
      logger,
      limits,
      onMessages: (from, messages) => {
        this.received.push(...messages);
        this.atMaster.push(`${from} ${messages.map(({ type }) => type).join(' ')}`);
        return this.isAccepting;
      },
      onChange: (from, isOpen) => this.atMaster.push(`${from} ${isOpen ? 'open' : 'gone'}`),
    });
    const listening = master.network.listen({ host: 'a', port }, (connection) => {
      this.channels.accept(connection, 'b' as NodeId);
    });
    this.#dial = async () => {
      await listening;
      return node.network.connect({ host: 'a', port }, 500);
    };
    const clock: Clock = {
      wallMs: () => node.clock.wallMs(),
      monotonicMs: () => node.clock.monotonicMs(),
      setTimer: (delayMs, callback) => node.clock.setTimer(delayMs, callback),
      atTurnEnd: (callback) => node.clock.atTurnEnd(callback),
      atNextTurn: (callback) => {
        this.nodeTurns++;
        node.clock.atNextTurn(callback);
      },
    };
    const dialChannel = async () => {
      this.dials++;
      if (!this.leading) throw new Error('it does not lead');
      return this.#dial();
    };
    const times = { masterWaitMs: 30_000, leaseMs: 5000 };
    const options = { node: 'b', run: 'r', clock, logger, channelLimits: limits, reportLostChannel() {}, ...times };
    this.masterConnection = new MasterConnection({ ...options, log: () => ({ dialChannel }) } as never, {
      onOutageTimeout() {},
      onCheck() {},
      onConnected: () => {
        this.atNode.push('opened');
        this.masterConnection.flush();
      },
      onDisconnected: () => this.atNode.push('lost'),
      onMessage: (message: MasterMessage) => this.atNode.push(message.type),
    });
  }

  lead(leader: 'a' | 'b' | 'c' | null): void {
    const leadership: LeadershipState = {
      leading: leader === 'b',
      role: 'follower',
      leader: leader as NodeId,
      term: 1,
    };
    this.masterConnection.leadershipChanged(leadership);
  }

  /** Opens a connection on which the test can send any bytes. */
  openRawConnection(): Promise<{ readonly connection: Connection; readonly seen: Recorder }> {
    return this.world.simulation.run(async () => {
      const connection = await this.#dial();
      const seen = new Recorder();
      connection.start(seen);
      return { connection, seen };
    });
  }

  killMaster(): void {
    this.#master.kill();
  }

  pauseMaster(): void {
    this.#master.processes[0]!.pause();
  }

  async until(condition: () => boolean): Promise<boolean> {
    return this.world.simulation.runUntil(condition, 60_000);
  }

  async pass(ms: number): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + ms);
  }
}

t.test('a node dials the master until it is ready, and then they exchange messages', async (t) => {
  const bench = new Bench(1);
  bench.leading = false;
  bench.lead('a');
  await bench.pass(200);
  t.same(bench.atNode, []);
  t.ok(bench.dials > 3, 'the node dials again while the master is not ready');
  bench.leading = true;
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  t.same(bench.atNode, ['opened']);
  bench.masterConnection.send([{ type: 'open', run: 'r' }]);
  await bench.pass(50);
  t.same(bench.received, [], 'nothing is sent before the flush');
  bench.masterConnection.flush();
  bench.channels.send('b' as NodeId, [{ type: 'stale' }]);
  bench.channels.flush();
  t.ok(await bench.until(() => bench.atNode.includes('stale') && bench.received.length === 1));
});

t.test('topic messages that arrive together reach the master together, and in their place', async (t) => {
  const bench = new Bench(8);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  const message = { headerBlock: new Uint8Array(0), body: Uint8Array.of(1), attributes: null };
  const fields = { type: 'publish', from: 1, sender: '', stored: 0, destination: '/topic/t', timestampMs: 1, message };
  const publish = (number: number) => ({ ...fields, number }) as NodeMessage;
  bench.masterConnection.send([publish(1), publish(2), { type: 'expedite' }, publish(3), publish(4)]);
  bench.masterConnection.flush();
  t.ok(await bench.until(() => bench.received.length === 5));
  t.same(bench.atMaster, ['b open', 'b publish publish', 'b expedite', 'b publish publish']);
  bench.isAccepting = false;
  bench.masterConnection.send([publish(5)]);
  bench.masterConnection.flush();
  t.ok(await bench.until(() => bench.atMaster.includes('b gone')), 'a run that does not fit closes the channel');
});

t.test('the master rejects a command of an unknown type, logs the type and closes the channel', async (t) => {
  const bench = new Bench(7);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  bench.masterConnection.send([
    { type: 'propose', number: 1, lastCompleted: 0, commands: [Uint8Array.of(2, 8, 1, 1, 77)], sessions: [1] },
  ] as NodeMessage[]);
  bench.masterConnection.flush();
  t.ok(await bench.until(() => bench.atMaster.includes('b gone')));
  t.same(bench.received, []);
  t.match(bench.warnings, [
    'node b sent a command of the unknown type 77 in a sequence: this node needs a newer program, and has stored nothing',
  ]);
});

t.test('a node notices the death of its master at once and connects to the next one', async (t) => {
  const bench = new Bench(2);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  const atMs = bench.world.simulation.nowMs;
  bench.killMaster();
  t.ok(await bench.until(() => bench.atNode.at(-1) === 'lost'));
  t.ok(bench.world.simulation.nowMs - atMs < 100);
  bench.lead(null);
  const { dials } = bench;
  await bench.pass(500);
  t.equal(bench.dials, dials, 'the node does not dial while no master is known');
  bench.lead('b');
  t.same(bench.atNode, ['opened', 'lost', 'opened']);
  t.ok(bench.masterConnection.isHere);
  bench.lead('c');
  t.same(bench.atNode, ['opened', 'lost', 'opened', 'lost']);
  t.notOk(bench.masterConnection.isOpen);
});

t.test('a channel that opens after its master has lost the mastership is discarded', async (t) => {
  const bench = new Bench(3);
  bench.lead('a');
  bench.lead(null);
  await bench.pass(500);
  t.same(bench.atNode, []);
  t.same(bench.atMaster, [], 'the node has sent no hello');
});

t.test('a new channel of a node replaces its older one', async (t) => {
  const bench = new Bench(4);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.length === 1));
  bench.masterConnection.reset();
  t.ok(await bench.until(() => bench.atMaster.length === 3));
  t.same(bench.atMaster, ['b open', 'b gone', 'b open']);
  t.same(bench.atNode, ['opened', 'lost', 'opened']);
  bench.channels.closeAll();
  t.ok(await bench.until(() => bench.atNode.length > 3), 'the node notices that the master has closed its channel');
});

t.test('the master closes a channel after an unexpected message, and the node connects again', async (t) => {
  const bench = new Bench(5);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  bench.isAccepting = false;
  bench.masterConnection.send([
    { type: 'unsubscribe', consumer: 1 },
    { type: 'unsubscribe', consumer: 2 },
  ]);
  bench.masterConnection.flush();
  t.ok(await bench.until(() => bench.atMaster.length === 4));
  t.same(bench.atMaster, ['b open', 'b unsubscribe', 'b gone', 'b open'], 'the master ignores the message after it');
  t.match(bench.warnings, [/closed the channel of node b: it sent a message that does not fit/]);
});

t.test('an invalid first frame closes its connection and has no other effect', async (t) => {
  const bench = new Bench(6);
  const invalidFrames = ['CONNECT\n\n\0', '\0\0\0\u0001\u0002', '\0\0\0\u0005\u0001\u0001\u0001c\0', '\0\0\0\u0000'];
  for (const frame of invalidFrames) {
    const { connection, seen } = await bench.openRawConnection();
    connection.write(encodeText(frame));
    t.ok(await bench.until(() => seen.ends + seen.closes.length > 0), JSON.stringify(frame));
  }
  const { connection, seen } = await bench.openRawConnection();
  connection.write(new Uint8Array(4).fill(255));
  t.ok(await bench.until(() => seen.ends + seen.closes.length > 0), 'a frame length above the limit');
  t.same(bench.atMaster, []);
});

t.test('a node closes its channel when too much unsent data waits for the master', async (t) => {
  const bench = new Bench(7);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  bench.pauseMaster();
  const commands = [new Uint8Array(100 * 1024)];
  let sent = 0;
  while (bench.atNode.at(-1) !== 'lost' && sent < 1000) {
    bench.masterConnection.send([{ type: 'propose', number: sent++, lastCompleted: 0, commands, sessions: [1] }]);
    bench.masterConnection.flush();
    await bench.pass(1);
  }
  t.ok(sent < 40, `${sent} × 100 KiB`);
  t.match(bench.warnings, [/it does not read/]);
});

t.test('a burst above the limit for unsent data closes the channel only if the master does not read', async (t) => {
  const bench = new Bench(11);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  const body = new Uint8Array(limits.frameBytesMax - 100).fill(2);
  const propose = (): void => {
    bench.masterConnection.send([{ type: 'propose', number: 1, lastCompleted: 0, commands: [body], sessions: [1] }]);
    bench.masterConnection.flush();
  };
  propose();
  propose();
  bench.masterConnection.send([{ type: 'sync', number: 1 }]);
  bench.masterConnection.flush();
  t.same(bench.atNode, ['opened'], 'the burst alone does not close the channel');
  t.ok(await bench.until(() => bench.received.length === 3));
  bench.pauseMaster();
  for (let i = 0; i < 4; i++) propose();
  t.same(bench.atNode.slice(0, 2), ['opened', 'lost']);
  t.match(bench.warnings, [/it does not read/]);
});

/** The attachment of a node with that many consumers. */
function attachment(consumers: number): Extract<NodeMessage, { type: 'attach' }> {
  const options = { prefetchMessages: 1, prefetchBytes: 1000, window: 0, attributes: null, declaration: null };
  const all = Array.from({ length: consumers }, (_, i) => {
    return { consumer: i, destination: `/queue/q${i % 100}`, ...options, held: [i] };
  });
  return { type: 'attach', epoch: 1, attachedAt: 0, consumers: all, topics: [{ topic: '/topic/t', consumers: 1 }] };
}

t.test('a long attachment is written and read over several turns, and later messages stay behind it', async (t) => {
  const bench = new Bench(12);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  const long = attachment(5500);
  const shortOne = attachment(10);
  const messages: NodeMessage[] = [{ type: 'open', run: 'r' }, long, { type: 'sync', number: 1 }, shortOne, long];
  bench.masterConnection.send(messages);
  bench.masterConnection.flush();
  t.ok(await bench.until(() => bench.received.length === messages.length));
  deepStrictEqual(bench.received, messages);
  t.ok(bench.nodeTurns >= 5, `written in ${bench.nodeTurns} further turns`);
  t.ok(bench.masterTurns >= 10, `read in ${bench.masterTurns} further turns`);
  bench.masterConnection.send([{ type: 'sync', number: 2 }]);
  bench.masterConnection.flush();
  t.ok(await bench.until(() => bench.received.length > messages.length), 'the channel still works');
});

t.test('an attachment is dropped if its channel closes while the master reads it', async (t) => {
  const bench = new Bench(13);
  bench.lead('a');
  t.ok(await bench.until(() => bench.atMaster.includes('b open')));
  bench.masterConnection.send([attachment(5500)]);
  bench.masterConnection.flush();
  t.ok(await bench.until(() => bench.masterTurns > 0));
  bench.channels.drop('b' as NodeId, 'test');
  await bench.pass(100);
  t.same(bench.received, []);
  t.same(bench.atMaster.slice(0, 2), ['b open', 'b gone']);
});
