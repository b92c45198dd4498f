import {
  Broker,
  defaultBrokerOptions,
  defaultPolicy,
  noAttributes,
  noConsumerAttributes,
  storedFormats,
  toDelivery,
} from '../../src/index.ts';
import type {
  BrokerEffect,
  BrokerOptions,
  ConsumerAttributes,
  DestinationPolicy,
  Effect,
  LiveRecords,
  Message,
  MessageAttributes,
  NewMessage,
  NodeMessage,
  CommandLog,
  RecordPort,
  Request,
  SubscriptionOptions,
} from '../../src/index.ts';
import { commandType } from '../../src/model/commands/format.ts';
import { beginRecordsCommand } from '../../src/model/commands/streams.ts';
import type { LogPosition, SessionId } from '@lockstep/kernel';
import { LentRequest } from './lent-request.ts';

function isSwitch(command: Uint8Array): boolean {
  return (
    command[1] === commandType.rangeStarts ||
    beginRecordsCommand('')
      .subarray(0, 3)
      .every((byte, at) => byte === command[at])
  );
}

/** A log in memory, which keeps all proposed commands. */
export class TestLog implements CommandLog {
  readonly commands: { readonly position: number; readonly bytes: Uint8Array }[] = [];
  readonly #first: number;
  next: number;
  refusing = false;
  /** The log refuses the entries that switch the state to the modes of later versions. */
  isOld = false;
  /** How long the last proposal could be delayed. */
  lastWaitMs = 0;

  constructor(first: number = 1) {
    this.#first = first;
    this.next = first;
  }

  /** Returns undefined if the log has no command at that position. */
  record(position: number): Uint8Array | undefined {
    return this.commands[position - this.#first]?.bytes;
  }

  /** Removes all commands but the first `count`. */
  truncate(count: number): void {
    this.commands.length = count;
    this.next = this.#first + count;
  }

  propose(commands: readonly Uint8Array[], waitMs: number = 0): LogPosition | null {
    if (this.refusing || (this.isOld && commands.some(isSwitch))) return null;
    this.lastWaitMs = waitMs;
    const first = this.next;
    for (const bytes of commands) {
      // A node could not restart with a command that it does not know.
      const unknown = storedFormats.unknownInCommand(bytes);
      if (unknown !== null) throw new Error(`this program does not know its own command: ${unknown}`);
      this.commands.push({ position: this.next++, bytes: bytes.slice() });
    }
    return first as LogPosition;
  }
}

/** The records that a replica's state refers to. */
export class RecordSet implements LiveRecords {
  readonly positions: Set<number> = new Set();

  retain(position: LogPosition): void {
    if (this.positions.has(position)) throw new Error(`${position} is retained twice`);
    this.positions.add(position);
  }

  release(position: LogPosition): void {
    if (!this.positions.delete(position)) throw new Error(`${position} is released, but was not retained`);
  }
}

/** For replicas whose records a test does not check. */
export const noRecords: LiveRecords = { retain: () => {}, release: () => {} };

const noRecord = new Uint8Array();

/** Replaces confirmed deliveries of stored messages by deliveries with the content of their records. */
export function readStoredDeliveries(
  broker: Broker,
  effects: readonly BrokerEffect[],
  recordAt: (position: number) => Uint8Array,
): Effect[] {
  return effects.flatMap((effect) => {
    if (effect.type === 'abandonSession') throw new Error(`${effect.session} was abandoned`);
    if (effect.type === 'slowSubscriber') return [];
    if (effect.type !== 'deliverStored') return [effect];
    // Only deliveries to browsers depend on their records. The records of void deliveries may be deleted already.
    const record = effect.attachment === 0 ? recordAt(effect.position) : noRecord;
    return broker.edge.confirmDelivery(effect, record) ? [toDelivery(effect, recordAt(effect.position))] : [];
  });
}

type Unsent<T> = T extends Request ? Omit<T, 'token'> : never;
export type UnsentRequest = Unsent<Request>;

/** Gives the master the messages of a node's turn. */
function passToMaster({ master }: Broker, node: string, messages: readonly NodeMessage[]): void {
  for (let at = 0; at < messages.length; at++) {
    at = master!.storeTopicRun(node, messages, at);
    const message = messages[at];
    if (message !== undefined && !master!.handleNodeMessage(node, message))
      throw new Error(`the master has dropped ${node} for its ${message.type}`);
  }
}

/** Ends a turn of a node that is its own master: the edge and the master exchange messages until there are none. */
export function turn(broker: Broker, node: string, effects: BrokerEffect[], dispatch: boolean): void {
  for (let quiet = false; !quiet;) {
    broker.beginTurn();
    broker.flush(effects, dispatch);
    const toMaster = broker.edge.takeMessages();
    passToMaster(broker, node, toMaster);
    const toEdge = broker.master?.takeMessages().get(node) ?? [];
    for (const message of toEdge) broker.edge.handleMasterMessage(message, effects);
    quiet = toMaster.length + toEdge.length === 0;
  }
}

/** A broker that is its own master, with its log and short methods for requests. */
export class Bench {
  readonly options: BrokerOptions;
  broker: Broker;
  log: TestLog;
  records: RecordSet = new RecordSet();
  applied = 0;
  token = 0;
  now = 1_000;

  /** `firstPosition`: the first position of the log. */
  /** Builds a state like that of an early version, until `upgrade`. */
  static withOldLog(options: Partial<BrokerOptions> = {}): Bench {
    return new Bench(options, 1, true);
  }

  upgrade(): void {
    this.log.isOld = false;
    this.changeMaster();
    this.rest();
  }

  constructor(options: Partial<BrokerOptions> = {}, firstPosition: number = 1, isOld: boolean = false) {
    const now = (): number => this.now;
    const records: RecordPort = {
      payload: (position) => this.log.record(position) ?? null,
      read: () => {},
    };
    this.options = { ...defaultBrokerOptions, run: 'r1', wallMs: now, monotonicMs: now, records, ...options };
    this.broker = new Broker(this.options);
    this.log = new TestLog(firstPosition);
    this.log.isOld = isOld;
    this.#lead();
    this.rest();
  }

  /** Makes requests, and ends the turn. Returns the effects. Nothing is applied. */
  ask(...requests: UnsentRequest[]): Effect[] {
    const effects: BrokerEffect[] = [];
    for (const request of requests) {
      const lent = new LentRequest({ token: ++this.token, ...request } as Request);
      this.broker.edge.handle(lent.request, effects);
      lent.overwrite();
    }
    turn(this.broker, this.options.node, effects, true);
    return this.readStoredDeliveries(effects);
  }

  /** Applies up to `count` commands of the log, and ends the turn. */
  apply(count: number = Infinity): Effect[] {
    const effects: BrokerEffect[] = [];
    for (let i = 0; i < count && this.applied < this.log.commands.length; i++) {
      const { position, bytes } = this.log.commands[this.applied++]!;
      this.broker.apply(position as LogPosition, bytes, this.records, effects);
    }
    turn(this.broker, this.options.node, effects, true);
    return this.readStoredDeliveries(effects);
  }

  /** Adds the content of stored messages, from records that the broker must still retain. */
  readStoredDeliveries(effects: readonly BrokerEffect[]): Effect[] {
    return readStoredDeliveries(this.broker, effects, (position) => {
      if (!this.records.positions.has(position)) throw new Error(`the record of ${position} was released`);
      return this.log.record(position)!;
    });
  }

  /** Makes requests, and applies all commands. */
  do(...requests: UnsentRequest[]): Effect[] {
    return [...this.ask(...requests), ...this.rest()];
  }

  /** Lets time pass, and does everything that is due. */
  pass(ms: number): Effect[] {
    const effects: Effect[] = [];
    for (const until = this.now + ms; ;) {
      const nextMs = this.broker.nextTimerMs;
      if (this.now + nextMs > until) {
        this.now = until;
        return [...effects, ...this.do()];
      }
      this.now += nextMs;
      effects.push(...this.do());
    }
  }

  /** Applies all commands, including those that follow from them. */
  rest(): Effect[] {
    const effects = this.apply();
    while (this.applied < this.log.commands.length) effects.push(...this.apply());
    return effects;
  }

  /** Starts a new mastership. Commands that are not applied yet are lost. Returns the effects. */
  changeMaster(): Effect[] {
    const effects: BrokerEffect[] = [];
    this.broker.resign();
    this.broker.edge.detach(effects);
    this.log.truncate(this.applied);
    this.#lead();
    turn(this.broker, this.options.node, effects, true);
    return this.readStoredDeliveries(effects);
  }

  /** Continues with another broker that has applied the same commands, as another process of the node. */
  replaceBroker(broker: Broker): void {
    this.broker = broker;
    this.rest();
    this.#lead();
    this.rest();
  }

  #lead(): void {
    this.broker.startMastership(this.log);
    this.broker.master!.setWindow(1 << 26, '');
    this.broker.edge.attach([]);
  }
}

/** Options that give all destinations that policy. */
export function everywhere(policy: Partial<DestinationPolicy>): Pick<BrokerOptions, 'policyOf'> {
  const whole = { ...defaultPolicy, ...policy };
  return { policyOf: () => whole };
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function session(name: string): SessionId {
  return name as SessionId;
}

export function newMessage(body: string, attributes: Partial<MessageAttributes> | null = null): NewMessage {
  return {
    envelope: 7,
    headerBlock: encoder.encode(`h:${body}\n`),
    body: encoder.encode(body),
    attributes: attributes === null ? null : { ...noAttributes, ...attributes },
  };
}

export function send(
  from: string,
  destination: string,
  body: string,
  attributes: Partial<MessageAttributes> | null = null,
): UnsentRequest {
  return { type: 'send', session: session(from), destination, message: newMessage(body, attributes) };
}

export function subscribe(
  of: string,
  subscription: number,
  destination: string,
  prefetch: number = 1000,
  bytes: number = 1 << 24,
  attributes: Partial<ConsumerAttributes> | null = null,
): UnsentRequest {
  return {
    type: 'subscribe',
    session: session(of),
    subscription,
    destination,
    prefetchMessages: prefetch,
    prefetchBytes: bytes,
    attributes: attributes === null ? null : { ...noConsumerAttributes, ...attributes },
    options: null,
  };
}

/** The options of a SUBSCRIBE without special headers. */
const plainOptions: SubscriptionOptions = { browser: false, noLocal: false, retroactive: false, durableName: null };

/** Gives these options to a result of `subscribe`. */
export function withOptions(request: UnsentRequest, options: Partial<SubscriptionOptions>): UnsentRequest {
  return { ...request, options: { ...plainOptions, ...options } } as UnsentRequest;
}

export function unsubscribe(of: string, subscription: number): UnsentRequest {
  return { type: 'unsubscribe', session: session(of), subscription };
}

export function settle(
  of: string,
  subscription: number,
  outcome: 'ack' | 'requeue' | 'return' | 'dead-letter' | 'discard',
  tags: readonly number[],
): UnsentRequest {
  return { type: 'settle', session: session(of), settlement: { subscription, outcome, tags } };
}

/** A NACK with `action:delay`. */
export function delay(of: string, subscription: number, delayMs: number, tags: readonly number[]): UnsentRequest {
  return { type: 'settle', session: session(of), settlement: { subscription, outcome: 'delay', delayMs, tags } };
}

export function end(of: string, how: 'clean' | 'lost'): UnsentRequest {
  return { type: 'endSession', session: session(of), how };
}

export function bodyOf(message: Message): string {
  return decoder.decode(message.body);
}

/** `s1/1 body`, with ` again` when redelivered and ` #n` from the second counted delivery on. */
export function deliveries(effects: readonly Effect[]): string[] {
  const lines: string[] = [];
  for (const effect of effects) {
    if (effect.type !== 'deliver') continue;
    const { session: to, subscription, message, redelivered, deliveryCount } = effect;
    const count = deliveryCount > 1 ? ` #${deliveryCount}` : '';
    lines.push(`${to}/${subscription} ${bodyOf(message)}${redelivered ? ' again' : ''}${count}`);
  }
  return lines;
}

/** `s1` for a reply, `s1 store-full` for a refusal. */
export function replies(effects: readonly Effect[]): string[] {
  const lines: string[] = [];
  for (const effect of effects) {
    if (effect.type === 'reply')
      lines.push(effect.refusal === null ? effect.session : `${effect.session} ${effect.refusal.code}`);
  }
  return lines;
}

export function tags(effects: readonly Effect[]): number[] {
  return effects.flatMap((effect) => (effect.type === 'deliver' ? [effect.tag] : []));
}
