import t from 'tap';
import type { AttachedConsumer, BrokerOptions } from '../../src/index.ts';
import { commandType } from '../../src/model/commands/format.ts';
import { noConsumerAttributes } from '../../src/model/consumer-attributes.ts';
import { StateSnapshotReader } from '../../src/snapshot/read.ts';
import { StateSnapshot } from '../../src/snapshot/write.ts';
import { attachedConsumer, deliveriesTo, MasterBench, TestNode } from '../support/master-bench.ts';
import { move } from '../support/sequence-commands.ts';
import { everywhere } from '../support/test-bench.ts';

const queue = '/queue/q';
const exclusive = { attributes: { ...noConsumerAttributes, exclusive: true } };

/** Two nodes, and a queue whose dispatch range has 8 messages. Messages are named by their numbers in the queue. */
class Team {
  readonly bench: MasterBench;
  readonly a: TestNode;
  readonly b: TestNode;
  readonly #positions: number[] = [];

  constructor(backlog: number, options: Partial<BrokerOptions> = {}, isOld = false) {
    this.bench = new MasterBench({ rangeMessages: 8, ...options }, isOld);
    this.a = this.bench.node('a');
    this.b = this.bench.node('b');
    this.send(backlog);
    this.bench.rest();
  }

  send(count: number, to: string = queue): void {
    for (let i = 0; i < count; i++) {
      this.#positions.push(this.bench.log.next);
      this.b.send(to, 'job');
    }
  }

  positionsOf(...numbers: readonly number[]): number[] {
    return numbers.map((number) => this.#positions[number - 1]!);
  }

  consumer(prefetchMessages: number, held: readonly number[] = [], more: object = {}): AttachedConsumer {
    return { ...attachedConsumer(1, queue, this.positionsOf(...held)), prefetchMessages, ...more };
  }

  subscribe(node: TestNode, prefetchMessages: number, more: object = {}): void {
    node.sendToMaster({ type: 'subscribe', ...this.consumer(prefetchMessages, [], more) });
  }

  /** The numbers of the messages that go to the node, with `!` for a redelivery. */
  deliveredTo(node: string, messages: ReturnType<MasterBench['turn']> = this.bench.rest()): string {
    const numberOf = (line: string): string =>
      `${this.#positions.indexOf(Number.parseInt(line.slice(2))) + 1}${line.includes('!') ? '!' : ''}`;
    return deliveriesTo(messages, node).map(numberOf).join(' ');
  }

  /** A worker at each node takes one message, and node b attaches to a new master with that prefetch. */
  loseA(ofA: object = {}, ofB: object = {}, prefetch: number = 100): void {
    this.subscribe(this.a, 1, ofA);
    this.bench.rest();
    this.subscribe(this.b, 1, ofB);
    const held = this.deliveredTo('b');
    this.bench.changeMaster();
    this.b.attach([this.consumer(prefetch, held === '' ? [] : [Number(held)], ofB)], 1);
  }

  beginEarly(): string {
    this.bench.mastership.beginEarlyDeliveries();
    return this.deliveredTo('b');
  }

  expire(node: string): string {
    this.bench.mastership.expireLease(node, false);
    return this.deliveredTo('b');
  }

  get boundEntries(): number {
    return this.bench.log.commands.filter(({ bytes }) => bytes[1] === commandType.rangeStarts).length;
  }
}

t.test('workers go on beyond the bound, and the rest comes marked after the lease', async (t) => {
  const team = new Team(12);
  team.loseA();
  t.equal(team.deliveredTo('b'), '', 'node a may still attach in a moment');
  t.equal(team.beginEarly(), '9 10 11 12');
  t.ok(team.bench.mastership.describeQueue(queue, 12).deliversEarly);
  team.send(1);
  t.equal(team.deliveredTo('b'), '13');
  t.equal(team.expire('a'), '1! 3! 4! 5! 6! 7! 8!');
});

t.test('the end of a lease marks no message beyond the former bound, although the bound has moved', async (t) => {
  const team = new Team(30);
  team.loseA({}, {}, 7);
  t.equal(team.beginEarly(), '9 10 11 12 13 14');
  team.expire('a');
  team.subscribe(team.b, 10, { consumer: 2 });
  t.equal(team.deliveredTo('b'), '1! 3! 4! 5! 6! 7! 8! 15 16 17');
});

t.test('in a short queue, only the messages of the new master come early', async (t) => {
  const team = new Team(4);
  team.loseA();
  team.send(2);
  t.equal(team.beginEarly(), '5 6');
  t.equal(team.expire('a'), '1! 3! 4!');
});

t.test('a node that returns within its lease keeps its messages, and the others follow', async (t) => {
  const team = new Team(10);
  team.loseA();
  t.equal(team.beginEarly(), '9 10');
  team.a.attach([team.consumer(1, [1])], 1);
  t.equal(team.deliveredTo('b'), '3 4 5 6 7 8');
});

t.test('messages with a group wait for the lease, and keep their order', async (t) => {
  const team = new Team(2);
  team.loseA();
  team.b.attributes = { group: 'g' };
  team.send(2);
  team.b.attributes = null;
  team.send(1);
  t.equal(team.beginEarly(), '5');
  t.equal(team.expire('a'), '1! 3 4');
});

for (const [name, ofA, ofB, options] of [
  ['an exclusive consumer at the lost node', exclusive, {}, {}],
  ['an exclusive consumer at a healthy node', {}, exclusive, {}],
  ['maxUnacknowledged', {}, {}, everywhere({ maxUnacknowledged: 50 })],
] as const) {
  t.test(`a queue with ${name} waits for the lease`, async (t) => {
    const team = new Team(10, options);
    team.loseA(ofA, ofB);
    team.send(1);
    t.equal(team.beginEarly(), '');
    t.match(team.expire('a'), /^1! .* 8! 9 10 11$/);
  });
}

t.test('an exclusive consumer gets nothing before all replicas know that it is exclusive', async (t) => {
  const team = new Team(0);
  team.subscribe(team.a, 1);
  team.bench.rest();
  team.send(1);
  team.subscribe(team.a, 1, { ...exclusive, consumer: 2 });
  team.bench.apply();
  t.equal(team.deliveredTo('a', team.bench.turn()), '');
  t.equal(team.deliveredTo('a'), '1');
  team.a.sendToMaster({ type: 'unsubscribe', consumer: 2 });
  team.bench.rest();
  t.same([...team.bench.state.sequences.get('a')!.registrations], [queue]);
});

t.test('the only consumer of a queue gets it in order at another node, also after a second change', async (t) => {
  const team = new Team(10);
  team.subscribe(team.a, 1);
  team.bench.rest();
  team.bench.changeMaster();
  team.b.attach([], 1);
  team.subscribe(team.b, 100);
  t.equal(team.beginEarly(), '');
  team.bench.changeMaster();
  team.b.attach([team.consumer(100)], 1);
  t.equal(team.beginEarly(), '');
  t.equal(team.expire('a'), '1! 2! 3! 4! 5! 6! 7! 8! 9 10');
});

t.test('the master removes no message while a node is awaited, not even beyond the bound', async (t) => {
  const team = new Team(12);
  team.loseA({}, {}, 1);
  team.beginEarly();
  t.notOk(team.bench.mastership.dispatcher.startSettlement(null, queue, team.positionsOf(12)[0]!));
});

t.test('the loss of a slave marks only what it holds', async (t) => {
  const team = new Team(20);
  team.subscribe(team.a, 2);
  team.bench.rest();
  team.bench.mastership.handleNodeDetached('a');
  team.expire('a');
  team.subscribe(team.b, 4);
  t.equal(team.deliveredTo('b'), '1! 2! 3 4');
});

t.test(
  'in the queues that its entry cannot list, the end of a lease marks the messages within the bound',
  async (t) => {
    const team = new Team(10);
    for (let i = 0; i < 500; i++) {
      team.b.send(`/queue/${i}`, 'job');
      team.a.subscribe(100 + i, `/queue/${i}`);
    }
    team.subscribe(team.a, 1);
    team.bench.rest();
    for (const budget of team.bench.mastership.turnBudgets) budget.renew();
    t.equal(team.deliveredTo('a'), '1');
    team.bench.mastership.handleNodeDetached('a');
    team.expire('a');
    for (const budget of team.bench.mastership.turnBudgets) budget.renew();
    team.subscribe(team.b, 100);
    t.equal(team.deliveredTo('b'), '1! 2! 3! 4! 5! 6! 7! 8! 9 10');
  },
);

t.test('a later lease expiry takes no mark away', async (t) => {
  const team = new Team(20);
  const c = team.bench.node('c');
  for (const node of [c, team.a]) {
    team.subscribe(node, 2);
    team.bench.rest();
    team.bench.mastership.handleNodeDetached(node.name);
  }
  team.expire('a');
  team.expire('c');
  team.subscribe(team.b, 5);
  t.equal(team.deliveredTo('b'), '1! 2! 3! 4! 5');
});

t.test('the restart of a node marks the messages within the bound', async (t) => {
  const team = new Team(10);
  team.subscribe(team.a, 1);
  team.bench.rest();
  new TestNode(team.bench, 'a').open('r2');
  team.subscribe(team.b, 100);
  t.equal(team.deliveredTo('b'), '1! 2! 3! 4! 5! 6! 7! 8! 9 10');
});

t.test('after a start without a sync for each write, all messages may have been delivered', async (t) => {
  for (const end of ['restart', 'lease'] as const) {
    const team = new Team(10, { syncsEveryWrite: false });
    team.subscribe(team.a, 1);
    team.bench.rest();
    team.bench.changeMaster();
    team.b.attach([], 1);
    if (end === 'restart') new TestNode(team.bench, 'a').open('r2');
    else team.expire('a');
    team.subscribe(team.b, 100);
    t.match(team.deliveredTo('b'), /8! 9! 10!$/);
  }
});

t.test('a message that enters beyond the bound does not move it', async (t) => {
  const team = new Team(12);
  team.send(1, '/queue/other');
  team.send(1);
  team.bench.mastership.proposer.propose([move('/queue/other', queue, ...team.positionsOf(13))]);
  team.loseA();
  t.equal(team.beginEarly(), '9 10 11 12 13 14');
});

t.test('a master stops at the bound while its acknowledgements are not committed', async (t) => {
  const team = new Team(20);
  team.subscribe(team.a, 2);
  const delivered = [team.deliveredTo('a')];
  for (let first = 1; first < 8; first += 2) {
    team.a.settle(1, queue, 'ack', team.positionsOf(first, first + 1));
    delivered.push(team.deliveredTo('a', team.bench.turn()));
  }
  t.same(delivered, ['1 2', '3 4', '5 6', '7 8', '']);
  t.equal(team.deliveredTo('a'), '9 10');
});

t.test('in steady flow, the bound needs no entry and delays no delivery', async (t) => {
  const team = new Team(40);
  team.subscribe(team.a, 2);
  team.bench.rest();
  for (let number = 1; number <= 38; number++) {
    team.a.settle(1, queue, 'ack', team.positionsOf(number));
    t.equal(team.deliveredTo('a', team.bench.turn()), `${number + 2}`);
    team.bench.apply();
  }
  t.equal(team.boundEntries, 0);
});

t.test('with a window larger than the bound, the start moves ahead of the deliveries', async (t) => {
  const team = new Team(60);
  team.subscribe(team.a, 20);
  t.equal(team.deliveredTo('a').split(' ').length, 20);
  for (let number = 1; number <= 40; number++) {
    team.a.settle(1, queue, 'ack', team.positionsOf(number));
    t.equal(team.deliveredTo('a', team.bench.turn()), `${number + 20}`);
    team.bench.apply();
  }
  t.ok(team.boundEntries <= 60 / 4);
});

t.test('a message with a high priority passes a backlog, and a lost node may hold it', async (t) => {
  const team = new Team(20);
  team.b.attributes = { priority: 9 };
  team.send(1);
  team.loseA();
  t.equal(team.beginEarly(), '');
  t.match(team.expire('a'), /^21! 2! /);
});

t.test('messages that are moved before the delivered ones push none of these beyond the bound', async (t) => {
  const team = new Team(0);
  team.send(10, '/queue/other');
  team.send(12);
  team.subscribe(team.a, 3);
  t.equal(team.deliveredTo('a'), '11 12 13');
  team.bench.mastership.proposer.propose([move('/queue/other', queue, ...team.positionsOf(1, 2, 3, 4, 5, 6, 7, 8))]);
  team.bench.rest();
  new TestNode(team.bench, 'a').open('r2');
  team.subscribe(team.b, 100);
  t.match(team.deliveredTo('b'), / 11! 12! 13! .* 18! 19 20 21 22$/);
});

t.test('older messages that enter an emptied queue stay within the bound', async (t) => {
  const team = new Team(0);
  team.send(20, '/queue/other');
  team.send(6);
  team.subscribe(team.a, 100);
  team.bench.rest();
  team.a.settle(1, queue, 'ack', team.positionsOf(21, 22, 23, 24, 25, 26));
  const moved = Array.from({ length: 20 }, (_, i) => i + 1);
  team.bench.mastership.proposer.propose([move('/queue/other', queue, ...team.positionsOf(...moved))]);
  team.bench.apply();
  t.equal(team.deliveredTo('a', team.bench.turn()), '1 2 3 4 5 6 7 8');
});

t.test('without ranges, as after an upgrade, the queue waits, and the first ranges cover what is held', async (t) => {
  const team = new Team(20, {}, true);
  team.loseA();
  team.send(1);
  t.equal(team.beginEarly(), '');
  team.bench.log.isOld = false;
  t.equal(team.beginEarly(), '', 'the marks of node a may lack an exclusive consumer');
  team.a.attach([team.consumer(1, [1])], 1);
  t.equal(team.deliveredTo('b').split(' ').length, 19);
  t.equal(team.boundEntries, 1);
  const { state } = team.bench;
  t.ok(state.messages.dispatchRange.endOf(state.queues.get(queue)!) > team.positionsOf(21)[0]!);
});

t.test('a snapshot keeps the bounds, also of a queue with priorities', async (t) => {
  const team = new Team(0);
  team.b.attributes = { priority: 1 };
  team.send(20);
  team.b.attributes = null;
  team.send(30);
  team.subscribe(team.a, 1);
  team.bench.rest();
  team.send(20, '/queue/other');
  team.b.attributes = { priority: 1 };
  team.send(1, '/queue/other');
  team.b.attributes = null;
  team.send(20, '/queue/other');
  team.bench.rest();
  const reader = new StateSnapshotReader(team.bench.names, () => {});
  for (const chunk of new StateSnapshot(team.bench.state)) reader.write(chunk);
  const boundsOf = ({ queues, messages }: typeof team.bench.state): number[] =>
    [queue, '/queue/other'].map((name) => messages.dispatchRange.endOf(queues.get(name)!));
  t.same(boundsOf(team.bench.state), team.positionsOf(29, 59));
  t.same(boundsOf(reader.finish()), team.positionsOf(29, 59));
});
