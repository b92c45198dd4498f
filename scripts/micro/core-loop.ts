import type { Broker, BrokerEffect, LiveRecords, CommandLog } from '@lockstep/core';
import type { LogPosition, SessionId } from '@lockstep/kernel';

import type { Packages } from './packages.ts';
import type { MakeTask } from './task.ts';

/** Contains only what a node sends by itself. */
const noRecord = new Uint8Array();

const messagesPerTurn = 200;
const headerBlock = Buffer.from('content-type:text/plain\npersistent:true\nreceipt:message-4711\n');
const body = Buffer.alloc(256, 'x');
const producer = 'producer' as SessionId;
const consumer = 'consumer' as SessionId;

const records: LiveRecords = { retain: () => {}, release: () => {} };

/** Copies commands into one buffer for each turn, as the journal does. */
class BenchLog implements CommandLog {
  next = 1;
  /** All proposed commands, if they are kept. */
  readonly kept: Uint8Array[] | null;
  #bytes: Uint8Array = new Uint8Array(1024 * 1024);
  #used = 0;
  readonly #positions: number[] = [];
  readonly #from: number[] = [];

  constructor(keeps: boolean) {
    this.kept = keeps ? [] : null;
  }

  propose(commands: readonly Uint8Array[]): LogPosition {
    const first = this.next;
    for (const command of commands) {
      this.kept?.push(command.slice());
      if (this.#used + command.length > this.#bytes.length) this.#bytes = grown(this.#bytes);
      this.#positions.push(this.next++);
      this.#from.push(this.#used);
      this.#bytes.set(command, this.#used);
      this.#used += command.length;
    }
    return first as LogPosition;
  }

  applyTo(broker: Broker, effects: BrokerEffect[]): void {
    this.#from.push(this.#used);
    for (const [index, position] of this.#positions.entries()) {
      const command = this.#bytes.subarray(this.#from[index]!, this.#from[index + 1]!);
      broker.apply(position as LogPosition, command, records, effects);
    }
    this.#positions.length = 0;
    this.#from.length = 0;
    this.#used = 0;
  }
}

function grown(bytes: Uint8Array): Uint8Array {
  const more = new Uint8Array(bytes.length * 2);
  more.set(bytes);
  return more;
}

const wallMs = (): number => 1_790_000_000_000;

function newBroker({ Broker: Replica, defaultBrokerOptions }: Packages['core'], node: string): Broker {
  return new Replica({ ...defaultBrokerOptions, node, wallMs, storeBytesMax: Infinity, indexBytesMax: Infinity });
}

/** A broker that is its own master, with a producer and a consumer on each of its queues. */
class Setup {
  readonly broker: Broker;
  readonly log: BenchLog;
  readonly #node: string;
  readonly #queues: string[];
  readonly #effects: BrokerEffect[] = [];
  #turn = 0;

  constructor({ core }: Packages, queues: number, backlog: number, keeps: boolean = false) {
    this.broker = newBroker(core, core.defaultBrokerOptions.node);
    this.#node = core.defaultBrokerOptions.node;
    this.log = new BenchLog(keeps);
    this.#queues = Array.from({ length: queues }, (_, i) => `/queue/orders.${i}`);
    this.broker.startMastership(this.log);
    this.broker.master!.setWindow(Infinity, '');
    this.broker.edge.attach(this.#effects);
    for (let i = 0; i < 3; i++) this.#endTurn(false);
    for (let i = 0; i < backlog; i += messagesPerTurn) this.#send();
    for (const [subscription, destination] of this.#queues.entries()) {
      const windows = { prefetchMessages: 1000, prefetchBytes: 16 * 1024 * 1024, attributes: null, options: null };
      this.broker.edge.handle(
        { type: 'subscribe', session: consumer, token: 0, subscription, destination, ...windows },
        this.#effects,
      );
    }
    this.#endTurn(false);
    this.#endTurn(false);
  }

  turn(): void {
    this.#send();
    this.#exchange(true);
    const given = this.#effects.filter((effect) => effect.type === 'deliverStored');
    this.#effects.length = 0;
    for (const delivery of given) {
      if (!this.broker.edge.confirmDelivery(delivery, noRecord)) continue;
      const { subscription, position } = delivery;
      const settlement = { subscription, outcome: 'ack' as const, tags: [position] };
      this.broker.edge.handle({ type: 'settle', session: consumer, token: 0, settlement }, this.#effects);
    }
    this.#endTurn(false);
  }

  /** Exchanges the messages of edge and master until there are none. */
  #exchange(dispatch: boolean): void {
    const { broker } = this;
    for (let quiet = false; !quiet;) {
      broker.beginTurn();
      broker.flush(this.#effects, dispatch);
      const asked = broker.edge.takeMessages();
      for (const message of asked) broker.master!.handleNodeMessage(this.#node, message);
      const told = broker.master!.takeMessages().get(this.#node) ?? [];
      for (const message of told) broker.edge.handleMasterMessage(message, this.#effects);
      quiet = asked.length + told.length === 0;
    }
  }

  #endTurn(dispatch: boolean): void {
    this.#exchange(dispatch);
    this.log.applyTo(this.broker, this.#effects);
    this.#effects.length = 0;
  }

  #send(): void {
    const message = { envelope: 0, headerBlock, body, attributes: null };
    for (let i = 0; i < messagesPerTurn; i++) {
      const destination = this.#queues[(this.#turn * messagesPerTurn + i) % this.#queues.length]!;
      this.broker.edge.handle({ type: 'send', session: producer, token: i, destination, message }, this.#effects);
    }
    this.#turn++;
    this.#endTurn(false);
  }
}

/** The whole life of a message on a single node: send, apply, dispatch, settle, apply. */
function turns(queues: number, backlog: number): MakeTask {
  return (packages) => {
    const setup = new Setup(packages, queues, backlog);
    return { count: messagesPerTurn, run: () => setup.turn() };
  };
}

const appliedTurns = 20;

/** A slave's part: it applies the same commands from the beginning. */
const applying: MakeTask = (packages) => {
  const master = new Setup(packages, 1, 0, true);
  for (let i = 0; i < appliedTurns; i++) master.turn();
  const commands = master.log.kept!;
  const effects: BrokerEffect[] = [];
  const run = (): void => {
    const slave = newBroker(packages.core, 'slave');
    for (const [i, command] of commands.entries()) slave.apply((i + 1) as LogPosition, command, records, effects);
    effects.length = 0;
  };
  return { count: appliedTurns * messagesPerTurn, run };
};

export const coreTasks: Readonly<Record<string, MakeTask>> = {
  'apply a message and its acknowledgement': applying,
  'dispatch: a message through the core': turns(1, 0),
  'dispatch with 500,000 waiting': turns(1, 500_000),
  'dispatch over 10,000 queues': turns(10_000, 0),
};
