import type { LogPosition, SessionId } from '@lockstep/kernel';
import t from 'tap';
import { Broker, defaultBrokerOptions } from '../../src/index.ts';
import type { BrokerEffect, MasterMessage } from '../../src/index.ts';
import { openSequence, sequenced } from '../support/sequence-commands.ts';
import { newMessage, noRecords } from '../support/test-bench.ts';
import { commandType } from '../../src/model/commands/format.ts';

/** The edge of one node. The test acts as the master. */
class Node {
  readonly broker: Broker = new Broker({ ...defaultBrokerOptions, node: 'n', run: 'r' });
  readonly effects: BrokerEffect[] = [];
  #position = 0;

  apply(command: Uint8Array): void {
    this.broker.apply(++this.#position as LogPosition, command, noRecords, this.effects);
    this.broker.flush(this.effects, false);
  }

  send(token: number, destination: string): void {
    const request = { type: 'send', session: 's' as SessionId, token, destination, message: newMessage('m') } as const;
    this.broker.edge.handle(request, this.effects);
    this.broker.flush(this.effects, false);
  }

  receive(message: MasterMessage): void {
    this.broker.edge.handleMasterMessage(message, this.effects);
    this.broker.flush(this.effects, false);
  }
}

const attached = (applied: number): MasterMessage => ({
  type: 'attached',
  applied,
  number: 0,
  windowBytes: 1000,
  leaseExpired: false,
  timeMs: 1,
});
const delivery = (applied: number): MasterMessage => ({
  type: 'deliver',
  applied,
  consumers: [1],
  positions: [applied],
  sizes: [1],
  counts: [0],
});

t.test('a node waits for its log until it is attached and has applied what its deliveries need', (t) => {
  const node = new Node();
  const { broker } = node;
  t.notOk(broker.edge.waitsForApply, 'there is no master');
  broker.edge.attach(node.effects);
  t.ok(broker.edge.waitsForApply, 'the proposal sequence is not open yet');
  node.apply(openSequence('n', 'r'));
  t.ok(broker.edge.waitsForApply, 'the master has not answered');
  node.receive(attached(1));
  t.notOk(broker.edge.waitsForApply);
  node.receive(delivery(2));
  t.ok(broker.edge.waitsForApply);
  node.apply(openSequence('other', 'r'));
  t.notOk(broker.edge.waitsForApply);
  node.receive(delivery(9));
  broker.edge.detach(node.effects);
  t.notOk(broker.edge.waitsForApply);
  t.end();
});

t.test('a node whose deliveries wait for the next turn does not wait for its log', (t) => {
  const node = new Node();
  node.broker.edge.attach(node.effects);
  node.apply(openSequence('n', 'r'));
  node.receive(attached(1));
  for (let i = 0; i < 1000; i++) node.receive(delivery(1));
  t.same([node.broker.needsTurn, node.broker.edge.waitsForApply], [true, false]);
  t.end();
});

t.test('a message to a queue waits for the log, and an unstored topic message does not', (t) => {
  const node = new Node();
  const { broker } = node;
  broker.edge.attach(node.effects);
  node.apply(openSequence('n', 'r'));
  node.receive(attached(1));
  node.send(1, '/topic/t');
  t.ok(broker.edge.outstanding > 0);
  t.notOk(broker.edge.waitsForApply, 'the master confirms the message without the log');
  node.send(2, '/queue/q');
  t.ok(broker.edge.waitsForApply);
  node.apply(sequenced(commandType.enqueue, 1, 1, '/queue/q', 'm'));
  t.notOk(broker.edge.waitsForApply);
  t.end();
});
