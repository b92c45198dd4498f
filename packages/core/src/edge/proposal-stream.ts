import { encodeText } from '@lockstep/kernel';
import { withTimestamp } from '../model/attributes.ts';
import { attributesBytesMax } from '../model/commands/attributes.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { writeStoredMessage } from '../model/commands/encoder.ts';
import { commandType } from '../model/commands/format.ts';
import { writeTemporaryOwner, writeStreamedHead } from '../model/commands/stream-encoder.ts';
import { isComposite, splitComposite } from '../model/destinations/composite.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { NewMessage } from '../model/requests.ts';
import { copyMessage } from '../model/copy-bytes.ts';
import { CommandArena } from './command-arena.ts';
import type { NodeOutbox } from './node-outbox.ts';
import { InFlightTransaction, InFlightCommands, InFlightSettlements } from './in-flight-commands.ts';
import type { CommittedTopicSend, InFlightCommand } from './in-flight-commands.ts';
import type { QueueCapacity } from './queue-capacity.ts';
import { PendingPublications } from './pending-publications.ts';
import type { PendingPublication, PublishRequest } from './pending-publications.ts';
import type { PendingSettlements } from './queue-subscription.ts';
import type { EdgeSession, PendingTopicSend } from './edge-session.ts';

/** Maximum size of the other fields of a message command: version, types and six numbers. */
const messageHeadBytesMax = 64;

/** Returns the maximum size in bytes of the command that sends a message. */
export function messageCommandBytesMax(destination: string, { attributes, headerBlock, body }: NewMessage): number {
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  const nameBytesMax = 3 * destination.length;
  return messageHeadBytesMax + attributesBytesMax(attributes) + nameBytesMax + headerBlock.length + body.length;
}

/**
 * Session key of commands without a session. No session has it, so such commands are never refused with a session's
 * others.
 */
const noSession = 0;

export interface CommitRequest {
  readonly sends: readonly { readonly destination: string; readonly message: NewMessage }[];
  readonly groups: readonly PendingSettlements[];
  readonly topicSends: readonly CommittedTopicSend[];
}

/**
 * The node's proposals, numbered without gaps. Each is encoded once, sent, and kept until this node has applied its
 * outcome, so that it can be sent again to the next master. Topic messages have their own number series and are kept
 * until the master has published them.
 */
export class ProposalStream {
  readonly outstanding: InFlightCommands = new InFlightCommands();
  readonly publications: PendingPublications = new PendingPublications();
  readonly #names: DestinationNames;
  readonly #outbox: NodeOutbox;
  readonly #wallMs: () => number;
  readonly #policyOf: BrokerOptions['policyOf'];
  readonly #capacity: QueueCapacity;
  readonly #arena = new CommandArena();
  #epoch = 0;
  #lastNumber = 0;
  #messageBytes = 0;
  /** Number of the last settlement if it can wait; else 0. Any later command has it written. */
  #delayedNumber = 0;

  constructor(
    names: DestinationNames,
    outbox: NodeOutbox,
    { wallMs, policyOf }: Pick<BrokerOptions, 'wallMs' | 'policyOf'>,
    capacity: QueueCapacity,
  ) {
    this.#names = names;
    this.#outbox = outbox;
    this.#wallMs = wallMs;
    this.#policyOf = policyOf;
    this.#capacity = capacity;
  }

  /** 0: no stream is open. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The last assigned number. */
  get lastNumber(): number {
    return this.#lastNumber;
  }

  /** Size in bytes of the messages in flight. */
  get messageBytes(): number {
    return this.#messageBytes + this.publications.bytes;
  }

  /** Starts another epoch (0: none) whose numbers up to `last` are complete. Nothing is in flight. */
  begin(epoch: number, last: number): void {
    this.#epoch = epoch;
    this.#lastNumber = last;
    this.#delayedNumber = 0;
    this.#messageBytes = 0;
    this.outstanding.clear();
    this.publications.clear();
    this.#arena.clear();
    this.#capacity.clear();
  }

  proposeMessage(session: EdgeSession, token: number, destination: string, message: NewMessage): void {
    const number = ++this.#lastNumber;
    const command = this.#encode(number, commandType.enqueue, destination, message);
    this.#propose(number, command, session, token);
  }

  /**
   * Proposes that an owner of temporary queues is connected or (`on` false) gone. `session` null: no client waits for
   * an answer, and the refusal of a session's requests does not affect the command.
   */
  proposeOwner(session: EdgeSession | null, token: number, owner: string, on: boolean): void {
    const number = ++this.#lastNumber;
    const name = encodeText(owner);
    const out = this.#arena.begin(messageHeadBytesMax + name.length);
    writeStreamedHead(out, this.#epoch, number, commandType.temporary);
    writeTemporaryOwner(out, on, name);
    this.#propose(number, this.#arena.end(), session, token);
  }

  /** The caller adds the requests that wait for this number. `canWait`: no client waits for the answer. */
  settle(groups: readonly PendingSettlements[], canWait: boolean): void {
    const number = ++this.#lastNumber;
    this.outstanding.push(number, new InFlightSettlements(groups), null, 0);
    this.#outbox.send({ type: 'settle', number, groups, canWait });
    this.#delayedNumber = canWait ? number : 0;
  }

  /** Sends a command that can't wait if the last one can, since the master then writes both. */
  hurry(): void {
    if (this.#delayedNumber === this.#lastNumber && this.outstanding.size > 0) this.settle([], false);
  }

  /** Adds a request that is answered with the last number. */
  addRequest(session: EdgeSession, token: number): void {
    this.outstanding.push(this.#lastNumber, null, session, token);
  }

  commit(session: EdgeSession, token: number, { sends, ...request }: CommitRequest): void {
    const { groups } = request;
    const number = this.#lastNumber + 1;
    const parts: Uint8Array[] = [];
    for (const { destination, message } of sends) {
      const part = this.#encode(++this.#lastNumber, commandType.transactionPart, destination, message);
      this.#messageBytes += part.length;
      parts.push(part);
    }
    this.outstanding.push(++this.#lastNumber, new InFlightTransaction(parts, request), session, token);
    const { key, client: sender } = session;
    this.#outbox.send({
      type: 'commit',
      number,
      session: key,
      sender,
      lastCompleted: this.#lastCompleted,
      commands: parts,
      groups,
    });
  }

  /** Publishes a topic message, whose bytes must not change. */
  publish(send: PendingTopicSend, request: PublishRequest): void {
    this.#sendPublication(this.publications.add(this.#epoch, this.#lastNumber, send, request));
  }

  /** Copies the messages for topics. Topics that receive the same message share one copy. */
  copyTopicSends(
    { key: from, client: sender }: EdgeSession,
    sends: readonly { readonly destination: string; readonly message: NewMessage }[],
  ): readonly PendingTopicSend[] {
    const timestampMs = this.#wallMs();
    let copied: NewMessage | null = null;
    let copy: NewMessage | null = null;
    return sends.map(({ destination, message }) => {
      if (copy === null || message !== copied) copy = copyMessage(message);
      copied = message;
      const attributes = withTimestamp(message.attributes, timestampMs, this.#timeToLiveOf(destination));
      return { from, sender, stored: 0, destination, timestampMs, message: { ...copy, attributes } };
    });
  }

  /**
   * Sends everything in flight from number `from` on again, and the topic messages that the master has not published,
   * in their original order.
   */
  resendFrom(from: number): void {
    this.#arena.preventReuse();
    const publications = this.publications.takeForResend();
    let published = 0;
    const publishBefore = (number: number): void => {
      for (; published < publications.length && publications[published]!.after < number; published++)
        this.#sendPublication(publications[published]!);
    };
    this.outstanding.forEachUnit((unit, last, session) => {
      if (last < from) return;
      publishBefore(last);
      if (unit instanceof InFlightSettlements)
        this.#outbox.send({ type: 'settle', number: last, groups: unit.groups, canWait: false });
      // A session may have been refused since the first transmission, so the original `lastCompleted` is unknown. 0 is always
      // a safe lower bound.
      else if (unit instanceof InFlightTransaction) {
        const { parts: commands, groups } = unit;
        const { key, client: sender } = session!;
        const number = last - commands.length;
        this.#outbox.send({ type: 'commit', number, session: key, sender, lastCompleted: 0, commands, groups });
      } else this.#send(last, 0, unit, session);
    });
    publishBefore(Infinity);
  }

  /** Frees the bytes of a completed unit. Units complete in order. */
  release(unit: InFlightCommand): void {
    if (unit instanceof InFlightSettlements) return;
    if (unit instanceof InFlightTransaction) for (const part of unit.parts) this.#releaseCommand(part);
    else this.#releaseCommand(unit);
  }

  /** The last number that is complete on this node. */
  get #lastCompleted(): number {
    return this.outstanding.size === 0 ? this.#lastNumber : this.outstanding.number - 1;
  }

  #propose(number: number, command: Uint8Array, session: EdgeSession | null, token: number): void {
    this.#messageBytes += command.length;
    this.outstanding.push(number, command, session, token);
    this.#send(number, this.#lastCompleted, command, session);
  }

  #send(number: number, lastCompleted: number, command: Uint8Array, session: EdgeSession | null): void {
    const key = session?.key ?? noSession;
    if (!this.#outbox.join(command, key)) this.#outbox.propose(number, lastCompleted, command, key);
  }

  #releaseCommand(command: Uint8Array): void {
    this.#messageBytes -= command.length;
    this.#capacity.removeInFlight(command);
    this.#arena.release();
  }

  #sendPublication({ request: _, after: __, ...publication }: PendingPublication): void {
    this.#outbox.send({ type: 'publish', ...publication });
  }

  /**
   * Returns the maximum time to live in milliseconds. For several destinations it is the shortest, because they share
   * one record.
   */
  #timeToLiveOf(destination: string): number {
    if (!isComposite(destination)) return this.#policyOf(destination).timeToLiveMs;
    return Math.min(...splitComposite(destination).map((part) => this.#policyOf(part).timeToLiveMs));
  }

  #encode(
    number: number,
    type: typeof commandType.enqueue | typeof commandType.transactionPart,
    destination: string,
    message: NewMessage,
  ): Uint8Array {
    const name = this.#names.bytesOf(destination);
    const { headerBlock, body } = message;
    this.#capacity.addInFlight(destination, headerBlock.length + body.length);
    const timestampMs = this.#wallMs();
    const attributes = withTimestamp(message.attributes, timestampMs, this.#timeToLiveOf(destination));
    const bytes = messageHeadBytesMax + attributesBytesMax(attributes) + name.length + headerBlock.length + body.length;
    const out = this.#arena.begin(bytes);
    writeStreamedHead(out, this.#epoch, number, type);
    writeStoredMessage(out, name, timestampMs, message, attributes);
    return this.#arena.end();
  }
}
