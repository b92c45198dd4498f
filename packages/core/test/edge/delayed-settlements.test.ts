import type { LogPosition, SessionId } from '@lockstep/kernel';
import t from 'tap';
import { Broker, defaultBrokerOptions } from '../../src/index.ts';
import type { BrokerEffect, MasterMessage, Request } from '../../src/index.ts';
import { commandType } from '../../src/model/commands/format.ts';
import { openSequence, sequenced } from '../support/sequence-commands.ts';
import { newMessage, noRecords, subscribe } from '../support/test-bench.ts';

const session = 's' as SessionId;
const settlement = { subscription: 1, outcome: 'ack' as const, tags: [2] };
const ack: Request = { type: 'settle', session, token: 2, settlement, canWait: true };
const expedite: Request = { type: 'expedite', session };

/** A node whose client has one unacknowledged message of `/queue/q`. The test acts as the master. */
class Node {
  readonly broker: Broker;
  readonly effects: BrokerEffect[] = [];

  constructor(messagesMax = Infinity) {
    const policyOf = defaultBrokerOptions.policyOf;
    const options = { ...defaultBrokerOptions, node: 'n', run: 'r' };
    this.broker = new Broker({
      ...options,
      hasQueueLimits: () => messagesMax !== Infinity,
      policyOf: (destination) => ({ ...policyOf(destination), maxMessages: messagesMax }),
    });
    this.broker.edge.attach(this.effects);
    this.#apply(1, openSequence('n', 'r'));
    this.#receive({ type: 'attached', applied: 1, number: 0, windowBytes: 1000, leaseExpired: false, timeMs: 1 });
    this.#apply(2, sequenced(commandType.enqueue, 1, 1, '/queue/q', 'm'));
    this.turn({ ...subscribe('s', 1, '/queue/q'), token: 1 } as Request);
    this.#receive({ type: 'subscribed', consumer: 1, refusal: null });
    this.#receive({ type: 'deliver', applied: 2, consumers: [1], positions: [2], sizes: [1], counts: [0] });
    const delivery = this.effects.find((effect) => effect.type === 'deliverStored')!;
    this.broker.edge.confirmDelivery(delivery, sequenced(commandType.enqueue, 1, 1, '/queue/q', 'm'));
    this.broker.edge.takeMessages();
  }

  /** One turn with these requests. Returns the settlements that go to the master, as `positions canWait`. */
  turn(...requests: readonly Request[]): readonly string[] {
    for (const request of requests) this.broker.edge.handle(request, this.effects);
    this.broker.flush(this.effects, false);
    return this.broker.edge.takeMessages().flatMap((message) => {
      if (message.type !== 'settle') return [];
      const positions = message.groups.flatMap((group) => group.positions);
      return [`${positions.join()} ${message.canWait ? 'can wait' : 'now'}`];
    });
  }

  #apply(position: number, command: Uint8Array): void {
    this.broker.apply(position as LogPosition, command, noRecords, this.effects);
  }

  #receive(message: MasterMessage): void {
    this.broker.edge.handleMasterMessage(message, this.effects);
    this.broker.flush(this.effects, false);
  }
}

t.test('an ACK without a receipt can wait until its client waits for a result', async (t) => {
  const node = new Node();
  t.same(node.turn(ack), ['2 can wait']);
  t.same(node.turn(expedite), [' now'], 'an empty settlement makes the master write the delayed one');
  t.same(node.turn(expedite), [], 'the request is sent once');
});

t.test('a session’s delayed ACKs are written before its unstored topic messages', async (t) => {
  const publish: Request = { type: 'send', session, token: 3, destination: '/topic/t', message: newMessage('m') };
  const node = new Node();
  t.same(node.turn(ack), ['2 can wait']);
  t.same(node.turn(publish), [' now']);
  t.same(new Node().turn(ack, publish), ['2 now'], 'both requests come in the same turn');
});

t.test('a message to a queue needs no extra request to write the delayed ACKs before it', async (t) => {
  const store: Request = { type: 'send', session, token: 3, destination: '/queue/r', message: newMessage('m') };
  const node = new Node();
  t.same(node.turn(ack), ['2 can wait']);
  t.same(node.turn(store), []);
  t.same(node.turn(expedite), []);
});

t.test('an ACK for a queue with a size limit does not wait', async (t) => {
  t.same(new Node(5).turn(ack), ['2 now']);
});
