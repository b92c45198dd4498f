import type { LogPosition } from '@lockstep/kernel';
import { DestinationNames } from '../../src/model/commands/destination-names.ts';
import { commandType } from '../../src/model/commands/format.ts';
import { defaultBrokerOptions } from '../../src/index.ts';
import type { MessageAttributes } from '../../src/model/attributes.ts';
import type { AttachedConsumer, BrokerOptions, MasterMessage, NodeMessage, SettlementGroup } from '../../src/index.ts';
import { unpackDelivery } from '../../src/model/packed-delivery.ts';
import type { DispatcherOptions } from '../../src/master/dispatch/dispatcher.ts';
import { ExpiredCounts } from '../../src/master/queues/expired-counts.ts';
import { Mastership } from '../../src/master/mastership.ts';
import { ReplicatedState } from '../../src/state/replicated-state.ts';
import { beginStreams } from '../../src/state/streams/stream-changes.ts';
import { StateCommands } from '../../src/state/state-commands.ts';
import { Timers } from '../../src/time/timers.ts';
import { sequenced } from './sequence-commands.ts';
import { RecordSet, TestLog } from './test-bench.ts';

type Outcome = SettlementGroup['outcome'];

/** Options for a dispatcher without a mastership: it waits for no node, and has no dispatch ranges. */
export const withoutNodes: Pick<DispatcherOptions, 'awaited' | 'ranges'> = {
  awaited: { hasRegistration: () => false, allowsEarlyDeliveries: () => false, heldBelow: () => 0 },
  ranges: { movingDistance: Infinity, admits: () => true },
};

/** A simple edge of a node. It sends the messages that a test chooses, and remembers only its command numbers. */
export class TestNode {
  readonly name: string;
  readonly #bench: MasterBench;
  epoch = 0;
  number = 0;
  /** Sent with the next commands: see `NodeMessage`. */
  lastCompleted = 0;
  sessions = 100;
  /** The attributes of the messages that it sends. */
  attributes: Partial<MessageAttributes> | null = null;

  constructor(bench: MasterBench, name: string) {
    this.#bench = bench;
    this.name = name;
  }

  sendToMaster(message: NodeMessage): boolean {
    return this.#bench.mastership.handleNodeMessage(this.name, message);
  }

  /** Opens a sequence, and applies what the log holds. */
  open(run: string): void {
    this.sendToMaster({ type: 'open', run });
    this.#bench.apply();
    this.epoch = this.#bench.state.sequences.get(this.name)!.epoch;
    this.number = 0;
  }

  attach(consumers: readonly AttachedConsumer[] = [], attachedAt = 0, topics: readonly string[] = []): void {
    const interests = topics.map((topic) => ({ topic, consumers: 1 }));
    this.sendToMaster({ type: 'attach', epoch: this.epoch, attachedAt, consumers, topics: interests });
  }

  subscribe(consumer: number, destination: string, prefetchMessages = 1000): void {
    this.sendToMaster({ type: 'subscribe', ...attachedConsumer(consumer, destination), prefetchMessages });
  }

  /** Sends each message from a session of its own. */
  send(queue: string, ...bodies: string[]): boolean {
    return this.sendFrom(
      bodies.map(() => ++this.sessions),
      queue,
      ...bodies,
    );
  }

  /** Sends each message from the session at the same index. */
  sendFrom(sessions: readonly number[], queue: string, ...bodies: string[]): boolean {
    const number = this.number + 1;
    const commands = bodies.map((body) =>
      sequenced(commandType.enqueue, this.epoch, ++this.number, queue, body, this.attributes),
    );
    return this.sendToMaster({ type: 'propose', number, lastCompleted: this.lastCompleted, commands, sessions });
  }

  settle(consumer: number, destination: string, outcome: Outcome, positions: readonly number[]): boolean {
    return this.sendToMaster({
      type: 'settle',
      number: ++this.number,
      groups: [{ consumer, destination, outcome, positions }],
      canWait: false,
    });
  }

  /** A transaction that sends these bodies to `/queue/r`. */
  commit(bodies: readonly string[], groups: readonly SettlementGroup[], session: number = ++this.sessions): boolean {
    const number = this.number + 1;
    const commands = bodies.map((body) =>
      sequenced(commandType.transactionPart, this.epoch, ++this.number, '/queue/r', body),
    );
    this.number++;
    return this.sendToMaster({
      type: 'commit',
      number,
      session,
      sender: '',
      lastCompleted: this.lastCompleted,
      commands,
      groups,
    });
  }
}

/** A replicated state with its log, and the current mastership. */
export class MasterBench {
  readonly options: BrokerOptions;
  readonly names: DestinationNames = new DestinationNames();
  readonly state: ReplicatedState = new ReplicatedState();
  readonly #commands: StateCommands;
  readonly log: TestLog = new TestLog();
  readonly records: RecordSet = new RecordSet();
  /** The outcomes of commands: `epoch:number`, with `-` for a refused transaction, or `epoch:first-last code` for a refusal. */
  readonly outcomes: string[] = [];
  /** The timers of the mastership, which the test runs. */
  timers: Timers;
  mastership: Mastership;
  applied = 0;

  constructor(options: Partial<BrokerOptions> = {}, isOld: boolean = false) {
    this.log.isOld = isOld;
    this.options = { ...defaultBrokerOptions, wallMs: () => this.log.next, ...options };
    this.#commands = new StateCommands(this.state, this.names);
    this.timers = new Timers(this.options.wallMs);
    this.state.accounts.begin(new Map());
    beginStreams(this.state);
    this.state.messages.streams.offsets.origin = 'bench';
    if (!isOld) this.state.messages.dispatchRange.messages = this.options.rangeMessages;
    this.mastership = this.#newMastership();
    this.apply();
  }

  /** A node that is attached, with no consumers yet. */
  node(name: string): TestNode {
    const node = new TestNode(this, name);
    node.open('r1');
    node.attach();
    this.turn();
    return node;
  }

  /** Applies up to `count` commands of the log. */
  apply(count: number = Infinity): void {
    const { outcomes, mastership } = this;
    for (let i = 0; i < count && this.applied < this.log.commands.length; i++) {
      const { position, bytes } = this.log.commands[this.applied++]!;
      this.#commands.apply(position as LogPosition, bytes, this.records, {
        opened: () => {},
        completed: (epoch, number, accepted) => outcomes.push(`${epoch}:${number}${accepted ? '' : '-'}`),
        refused: (epoch, number, through, { code }) => outcomes.push(`${epoch}:${number}-${through} ${code}`),
        registered: (epoch, queues) => mastership.handleRegistered(epoch, queues),
        leaseExpired: (epoch) => mastership.handleLeaseExpiry(epoch),
      });
      mastership.handleApplied();
    }
  }

  /** Ends the turn. Returns the messages to the nodes. */
  turn(): ReadonlyMap<string, readonly MasterMessage[]> {
    this.mastership.flush(true);
    return this.mastership.takeMessages();
  }

  /** Runs turns and applies commands until there are none. Returns the messages to the nodes. */
  rest(): Map<string, MasterMessage[]> {
    const all = new Map<string, MasterMessage[]>();
    for (;;) {
      for (const [node, messages] of this.turn()) all.set(node, [...(all.get(node) ?? []), ...messages]);
      if (this.applied === this.log.commands.length) return all;
      this.apply();
    }
  }

  /** Starts a new mastership. Commands that are not applied yet are lost. */
  changeMaster(): void {
    this.mastership.dispatcher.close();
    this.log.commands.length = this.applied;
    this.mastership = this.#newMastership();
    this.apply();
  }

  #newMastership(): Mastership {
    const now = this.options.wallMs;
    this.timers = new Timers(now);
    const { state, options, names, log, timers } = this;
    const gap = { wentBackMs: 0, outageMs: 0 };
    return new Mastership({ state, options, names, log, timers, gap, expired: new ExpiredCounts() });
  }
}

/** `consumer:position` for each delivery to that node, with `!` when it is redelivered, and the count from 2 on. */
export function deliveriesTo(messages: ReadonlyMap<string, readonly MasterMessage[]>, node: string): string[] {
  return (messages.get(node) ?? []).flatMap((message) =>
    message.type === 'deliver'
      ? message.positions.map((position, i) => line(message.consumers[i]!, position, message.counts[i]!))
      : [],
  );
}

function line(consumer: number, position: number, counts: number): string {
  const { deliveryCount: count, redelivered } = unpackDelivery(counts);
  return `${consumer}:${position}${redelivered ? '!' : ''}${count > 1 ? ` #${count}` : ''}`;
}

export function attachedConsumer(
  consumer: number,
  destination: string,
  held: readonly number[] = [],
): AttachedConsumer {
  return {
    consumer,
    destination,
    prefetchMessages: 1000,
    prefetchBytes: 1 << 20,
    window: 0,
    attributes: null,
    declaration: null,
    held,
  };
}

export function types(messages: readonly MasterMessage[] | undefined): string[] {
  return (messages ?? []).map(({ type }) => type);
}
