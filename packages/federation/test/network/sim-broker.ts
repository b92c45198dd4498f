import { BrokerState } from './broker-state.ts';
import type { StateListener } from './broker-state.ts';
import type { Consumer, Subscriber } from './clients.ts';
import type { Command, Mail } from './commands.ts';
import type { Judge } from './judge.ts';
import { Mastership } from './mastership.ts';
import type { Network } from './sim-network.ts';
import type { World } from './world.ts';
import type { Bugs } from './model-broker.ts';

interface Pending {
  readonly command: Command;
  /** The command comes from a client's node, which repeats it until it is in the log. */
  readonly reliable: boolean;
}

/** A logical broker, whose log survives changes of master. */
export class SimBroker implements StateListener {
  readonly name: string;
  readonly world: World;
  readonly network: Network;
  readonly judge: Judge;
  readonly bugs: Bugs;
  state: BrokerState;
  master: Mastership | null = null;
  consumers: Consumer[] = [];
  subscribers: Subscriber[] = [];
  /** Destinations of the messages that other brokers have transferred here. */
  readonly cameTo: Set<string> = new Set();
  #log: Pending[] = [];
  #committing = false;
  #backup: BrokerState | null = null;

  constructor(name: string, network: Network, judge: Judge, bugs: Bugs) {
    this.name = name;
    this.network = network;
    this.world = network.world;
    this.judge = judge;
    this.bugs = bugs;
    this.state = new BrokerState(name);
  }

  /** Temporary queues of this broker's clients. */
  get replies(): string {
    return `/remote-temp-queue/${this.name}.>`;
  }

  start(): void {
    // The first entry of a mastership.
    this.state.position++;
    this.master = new Mastership(this);
    this.#commitSoon();
    this.turn();
  }

  /** Ends the master. A random part of its proposals is committed, and the rest is lost. */
  crash(): void {
    if (this.master === null) return;
    const { random } = this.world;
    const master = this.master;
    this.master = null;
    master.die();
    const survived = random.below(this.#log.length + 1);
    const lost = this.#log.slice(survived);
    for (const { command } of this.#log.slice(0, survived)) this.#apply(command);
    this.#log = lost.filter(({ reliable }) => reliable);
    if (this.bugs.unbindsAlone === true) this.state.unbindAll(this);
    if (this.bugs.forgetsSeen === true) this.state.seen.clear();
    if (this.bugs.forgetsInterests === true)
      for (const { destination, broker } of [...this.state.interests.all()])
        this.state.interests.delete(destination, broker);
    this.world.after(random.between(20, 400), () => this.start());
  }

  backUp(): void {
    this.#backup = this.state.copy();
  }

  /** Replaces the state by that of the backup, as after the loss of all nodes. Returns false if there is no backup. */
  restore(): boolean {
    if (this.#backup === null || this.master === null) return false;
    this.crash();
    this.#log = [];
    this.state = this.#backup.copy();
    if (this.bugs.keepsIncarnation !== true) this.state.incarnation = Math.ceil(this.world.nowMs) + 1;
    for (const consumer of this.consumers) {
      consumer.held.clear();
      consumer.done.clear();
    }
    return true;
  }

  /** Like `lockstep links release`: ends the series of the link without an answer from the remote side. */
  release(link: string): void {
    const series = this.state.bound.get(link);
    if (series === undefined || this.master === null) return;
    // All messages can repeat, since the `bind` of some may not be committed yet.
    for (const queue of this.state.queues.values()) for (const { mail } of queue.values()) this.judge.released(mail);
    this.propose({ type: 'endSeries', series: series.id, received: series.settled, refused: [] }, false);
  }

  propose(command: Command, reliable: boolean): void {
    // The log refuses some transfers from other brokers, as if it were full.
    if (command.type === 'takeOver' && this.network.isFaulty && this.world.random.chance(0.03)) return;
    this.#log.push({ command, reliable });
    this.#commitSoon();
  }

  /** The number of messages from other brokers that are not committed yet. */
  coming(queue: string): number {
    let count = 0;
    for (const { command } of this.#log)
      if (command.type === 'takeOver' && this.judge.covers(queue, command.message.destination)) count++;
    return count;
  }

  /** Runs a turn of the master after a change. */
  turn(): void {
    this.master?.turn();
  }

  publish(mail: Mail): void {
    for (const { name, topic } of this.subscribers)
      if (this.judge.covers(topic, mail.destination)) this.judge.published(name, mail);
  }

  settled(mail: Mail, what: 'acknowledged' | 'dropped'): void {
    this.judge.settled(mail, what);
  }

  #commitSoon(): void {
    if (this.#committing || this.#log.length === 0 || this.master === null) return;
    this.#committing = true;
    this.world.after(this.world.random.between(0.5, 4), () => {
      this.#committing = false;
      if (this.master === null) return;
      const batch = this.#log.splice(0, 1 + this.world.random.below(this.#log.length));
      for (const { command } of batch) {
        this.#apply(command);
        this.master.applied(command);
      }
      this.#commitSoon();
      this.turn();
    });
  }

  #apply(command: Command): void {
    this.state.apply(command, this.world.nowMs, this);
    if (command.type !== 'acknowledge') return;
    for (const { held, done } of this.consumers) if (held.delete(command.position)) done.delete(command.position);
    this.consumers = this.consumers.filter(({ gone, held }) => !gone || held.size > 0);
  }

  /** Removes the consumer, and returns the messages that it has not processed. */
  leave(consumer: Consumer): void {
    consumer.gone = true;
    for (const position of [...consumer.held]) if (!consumer.done.has(position)) consumer.held.delete(position);
    this.consumers = this.consumers.filter(({ gone, held }) => !gone || held.size > 0);
    this.turn();
  }
}
