import type { LogPosition } from '@lockstep/kernel';
import { Broker, readMessage } from '../../../src/index.ts';
import type { BrokerEffect, BrokerOptions, Effect, Request } from '../../../src/index.ts';
import { bodyOf, readStoredDeliveries, RecordSet, TestLog } from '../test-bench.ts';

const nodes = ['n0', 'n1', 'n2'];

/** A stored message, as a replica has it. */
export interface Stored {
  readonly position: number;
  readonly queue: string;
  readonly body: string;
  readonly count: number;
}

/** Three nodes with sessions, one of them master, and a replica without sessions, over one log. Time passes only in `pass`. */
export class Cluster {
  now = 1_000_000;
  readonly #options: BrokerOptions;
  readonly #log: TestLog;
  readonly #brokers: Broker[];
  #watcher: Broker;
  /** The records that each replica refers to. Those of the replica without sessions (`watcher`) come last. */
  readonly #records = [...nodes, 'watcher'].map(() => new RecordSet());
  readonly #effects: BrokerEffect[][] = nodes.map(() => []);
  readonly #take: (effects: readonly Effect[]) => void;
  #master = 0;
  #applied = 0;

  /** `take` gets the effects of each turn. `firstPosition`: the first position of the log. */
  constructor(options: BrokerOptions, take: (effects: readonly Effect[]) => void, firstPosition: number = 1) {
    this.#log = new TestLog(firstPosition);
    const clock = (): number => this.now;
    const records = { payload: (position: number) => this.#log.record(position) ?? null, read: () => {} };
    this.#options = { ...options, wallMs: clock, monotonicMs: clock, records, servingNodes: () => nodes };
    this.#take = take;
    this.#brokers = nodes.map((node) => this.#newBroker(node));
    this.#watcher = this.#newBroker('watcher');
    this.#lead(0);
    this.rest();
  }

  get master(): Broker {
    return this.#brokers[this.#master]!;
  }

  #newBroker(node: string): Broker {
    return new Broker({ ...this.#options, node, run: 'r' });
  }

  handle(node: number, request: Request): void {
    this.#brokers[node]!.edge.handle(request, this.#effects[node]!);
  }

  /** Runs turns and applies commands until nothing is left to do. */
  rest(): void {
    do this.turn();
    while (this.#applyNext());
    this.turn();
  }

  /** Lets the nodes exchange messages and apply that many entries. The master's messages reach only the first `reached` nodes. If these are not all nodes, the master must be changed next. */
  turn(applied: number = 0, reached: number = nodes.length): void {
    this.#turn(reached);
    for (let i = 0; i < applied && this.#applyNext(); i++) this.#turn(reached);
  }

  #turn(reached: number): void {
    for (let rounds = 0, quiet = false; !quiet; rounds++) {
      if (rounds > 1000) throw new Error('a turn does not end');
      quiet = true;
      for (const [index, broker] of this.#brokers.entries()) {
        broker.beginTurn();
        broker.flush(this.#effects[index]!, true);
        for (const message of broker.edge.takeMessages()) {
          quiet = false;
          if (!this.master.master!.handleNodeMessage(nodes[index]!, message))
            throw new Error(`${nodes[index]} was dropped`);
        }
      }
      this.master.flush(this.#effects[this.#master]!, true);
      for (const [node, messages] of this.master.master!.takeMessages()) {
        const index = nodes.indexOf(node);
        quiet = false;
        if (index >= reached) continue;
        for (const message of messages) this.#brokers[index]!.edge.handleMasterMessage(message, this.#effects[index]!);
      }
    }
    const sessionEffects = this.#effects.flatMap((effects, index) => {
      return readStoredDeliveries(this.#brokers[index]!, effects.splice(0), (position) => this.#log.record(position)!);
    });
    this.#take(sessionEffects);
  }

  #applyNext(): boolean {
    const command = this.#log.commands[this.#applied];
    if (command === undefined) return false;
    this.#applied++;
    for (const [index, broker] of [...this.#brokers, this.#watcher].entries()) {
      broker.apply(command.position as LogPosition, command.bytes, this.#records[index]!, this.#effects[index] ?? []);
    }
    return true;
  }

  /** Lets time pass. Whenever work is due, calls `moment`, and then does the work. */
  pass(ms: number, moment: () => void): void {
    for (const until = this.now + ms; ;) {
      const next = Math.min(...this.#brokers.map(({ nextTimerMs }) => nextTimerMs));
      if (next > 0 && this.now + next > until) {
        this.now = until;
        moment();
        return this.rest();
      }
      this.now += Math.max(next, 1);
      moment();
      this.rest();
    }
  }

  /** Starts a new mastership, on another node or the same. Of the commands in flight, the first `kept` are committed and the others are lost. */
  changeMaster(to: number, kept: number): void {
    this.master.resign();
    for (const [index, broker] of this.#brokers.entries()) broker.edge.detach(this.#effects[index]!);
    for (let i = 0; i < kept; i++) this.#applyNext();
    this.#log.truncate(this.#applied);
    this.#lead((this.#master + to) % nodes.length);
  }

  #lead(index: number): void {
    this.#master = index;
    this.master.startMastership(this.#log);
    this.master.master!.setWindow(1 << 26, '');
    for (const [i, broker] of this.#brokers.entries()) broker.edge.attach(this.#effects[i]!);
  }

  /** Restores a slave and the watcher from the master's snapshot. Nothing may be in flight. */
  restore(slave: number): void {
    const index = (this.#master + 1 + slave) % nodes.length;
    const chunks = [...this.master.replica.snapshot()];
    this.#watcher = this.#newBroker('watcher');
    const replicas = [{ broker: this.#watcher, at: nodes.length }];
    // A snapshot ends the subscriptions to topics.
    if (index !== this.#master && this.#brokers[index]!.edge.topics().length === 0)
      replicas.push({ broker: this.#brokers[index]!, at: index });
    for (const { broker, at } of replicas) {
      const records = new RecordSet();
      const restore = broker.restore((position) => records.retain(position));
      for (const chunk of chunks) restore.write(chunk);
      restore.finish(this.#effects[at] ?? []);
      this.#records[at] = records;
    }
  }

  /** Describes how the replicas differ, or null. */
  get difference(): string | null {
    const all = [...this.#brokers, this.#watcher];
    const digests = new Set(all.map((broker) => broker.replica.digest()));
    if (digests.size > 1) return `the replicas differ: ${[...digests].join()}`;
    const referred = [...new Set(this.stored.map(({ position }) => position))].sort((a, b) => a - b).join();
    const kept = this.#records.map(({ positions }) => [...positions].sort((a, b) => a - b).join());
    const wrong = kept.find((positions) => positions !== referred);
    return wrong === undefined ? null : `the records ${wrong} are kept for the messages ${referred}`;
  }

  /** All messages in the replicated state. */
  get stored(): readonly Stored[] {
    return [...this.#watcher.replica.messages()].map((message) => {
      const { position, destination: queue, count } = message;
      const record = this.#log.record(position)!;
      return { position, queue, count, body: bodyOf(readMessage(record, message)) };
    });
  }

  depth(queue: string): number {
    return this.master.status.describeQueue(queue).depth;
  }
}
