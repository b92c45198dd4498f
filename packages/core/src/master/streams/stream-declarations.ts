import { isNamedTopic, isRetainedQueue, retainedQueueName } from '@lockstep/kernel';

import { retentionCommand, streamHolesCommand } from '../../model/commands/streams.ts';
import { streamKey } from '../../model/declaration-encoding.ts';
import { retainsMessages } from '../../model/destination-policy.ts';
import { decodeRetention, encodeRetention, findLostRetention } from '../../model/retention-rules.ts';
import { isStreamByPolicy, policyStream, retainedBinding } from '../../model/stream-rules.ts';
import { anyStream } from '../../state/streams/stream-records.ts';
import type { StreamRecord } from '../../state/streams/stream-records.ts';
import type { DeclarationChanges } from '../declarations/declaration-changes.ts';
import type { MasterPorts } from '../master-ports.ts';

/**
 * The most holes in one command (`StreamHole`). If this many holes wait and the log refuses their command, further
 * holes are merged into one hole in all streams.
 */
const missedMax = 100;

/**
 * Keeps the log's knowledge of streams in line with the policies. It proposes three kinds of commands:
 *
 * - It declares and removes streams, when the policies change or when a queue or topic gets its first message.
 * - It logs the rules that say which topics retain messages.
 * - It logs *holes*: notes that a stream has missed a message. A reader that passes a hole gets `gap:true`.
 */
export class StreamDeclarations {
  readonly #ports: MasterPorts;
  readonly #changes: DeclarationChanges;
  /** The log may lack the present rules of retention. */
  #mayDifferFromPolicies = true;
  /** The position of the last command with such rules. Topic messages wait until it is applied. */
  #through = 0;
  /**
   * The streams of topics that have had a retaining policy in this mastership. Such a stream is deleted as soon as its
   * topic loses the policy. A stream that has not had the policy may come from an import, and the operator may still
   * add the policy. That stream stays until the topic's next message, unless the last change of the settings has
   * removed its policy.
   */
  readonly #hadPolicy = new WeakSet<StreamRecord>();
  /** The holes that the log has yet to accept, each as the name of its stream or of its retaining topic. */
  readonly #missed = new Set<string>();

  constructor(ports: MasterPorts, changes: DeclarationChanges) {
    this.#ports = ports;
    this.#changes = changes;
  }

  handlePolicyChange(): void {
    this.#mayDifferFromPolicies = true;
    this.#ports.scheduler.wake(this);
  }

  /** No event reports a new feature level, so this stays true, and each turn checks, until the rules can be logged. */
  get hasWork(): boolean {
    return this.#mayDifferFromPolicies || this.#missed.size > 0;
  }

  flush(): void {
    this.logMissed();
    this.#logRetention();
  }

  /**
   * Notes a hole in the streams that collect the topic. Call it when a link brings a message that these streams do not
   * get, because it is not stored or is too large. `isRetained`: the topic's own stream has got the message.
   */
  noteMissed(topic: string, isRetained: boolean): void {
    const { state, options, scheduler } = this.#ports;
    const { streams } = state.messages;
    if (!isNamedTopic(topic)) return;
    const sources = streams.declared.size === 0 ? [] : [...state.declarations.matching(topic)];
    const places = sources.map(({ queue }) => queue).filter((queue) => streams.isDeclared(queue));
    if (!isRetained && retainsMessages(options.policyOf(topic))) places.push(topic);
    for (const place of places) this.#missed.add(this.#missed.size < missedMax || this.logMissed() ? place : anyStream);
    if (places.length > 0) scheduler.wake(this);
  }

  /**
   * Proposes the noted holes. False: the log has not accepted them. Topic messages must then wait, so that they do not
   * enter a stream ahead of the hole.
   */
  logMissed(): boolean {
    if (this.#missed.size === 0) return true;
    if (this.#ports.proposer.propose([streamHolesCommand(this.#missed)]) === null) return false;
    this.#missed.clear();
    return true;
  }

  /**
   * Gives the topic its stream, or deletes the stream, as the policy says. Call it when a message arrives. False: the
   * message must wait. A message need not wait for a new stream, since the message follows the declaration in the log.
   *
   * If the limits have no room for the stream, none is declared. The limits then refuse the message too, because its
   * price includes the stream.
   */
  prepareTopic(topic: string): boolean {
    const { options, state } = this.#ports;
    if (!this.#logRetention()) return false;
    const retains = retainsMessages(options.policyOf(topic)) && isNamedTopic(topic);
    if (!retains && state.declarations.size === 0 && !this.#changes.hasAny) return true;
    const queue = retainedQueueName(topic);
    const binding = state.declarations.bindingOf(queue);
    const proposed = this.#changes.proposedFor(queue);
    // Behind a proposed change, the message goes on only if that change gives the topic the stream that it needs.
    if (proposed !== null) return retains && proposed === 'declaration';
    const isAsPolicyWants = retains === (binding !== undefined);
    // A change that is in flight, and not proposed yet, is the slow removal of a large stream.
    if (isAsPolicyWants || this.#changes.isInFlight(queue)) return true;
    if (binding === undefined) return this.#declareIfRoom(topic);
    // The policy wants no stream, and there is a binding with the stream's name. It is removed only if it is this
    // topic's.
    if (binding.topic !== topic) return true;
    if (!this.#changes.remove(binding)) return false;
    // The message waits for a removal that is proposed at once, but not for the slow one.
    return this.#changes.proposedFor(queue) === null;
  }

  /** Returns the stream that the topic needs and does not have in the state yet; null: there is none. */
  missingStreamOf(topic: string): string | null {
    const { options, state } = this.#ports;
    if (!retainsMessages(options.policyOf(topic)) || !isNamedTopic(topic)) return null;
    const queue = retainedQueueName(topic);
    return state.declarations.get(queue) === undefined ? queue : null;
  }

  /** Declares the topic's stream. False: the log does not accept commands at present. True also if there is no room. */
  #declareIfRoom(topic: string): boolean {
    const { limits } = this.#ports;
    const binding = retainedBinding(topic);
    return limits.admit(limits.newCost().addDeclaration(binding)) !== null || this.#changes.declare(binding);
  }

  /** Makes a queue a stream, or ends a stream, as its policy says. False: call it again in a later turn. */
  followPolicy(queue: string): boolean {
    const { state, options } = this.#ports;
    const { streams } = state.messages;
    const record = streams.records.get(queue);
    if (isRetainedQueue(queue)) return record === undefined || this.#followRetention(queue, record);
    // A stream that a client has declared does not depend on the policy.
    if (!streams.isEnabled || record?.declaration?.isByPolicy === false) return true;
    const stored = state.declarations.streamOf(queue);
    const isWanted = isStreamByPolicy(options, queue);
    // A queue is declared only with its first message.
    const mustBegin = stored === undefined && isWanted && (state.queues.get(queue)?.list.length ?? 0) > 0;
    const mustEnd = stored !== undefined && !isWanted;
    if (!mustBegin && !mustEnd) return true;
    if (this.#changes.isInFlight(streamKey(queue))) return false;
    return stored === undefined ? this.#changes.declare(policyStream(queue)) : this.#changes.remove(stored);
  }

  /** Like `followPolicy`, for the stream with a topic's retained messages. It only ends such a stream. */
  #followRetention(queue: string, record: StreamRecord): boolean {
    const { state, options } = this.#ports;
    if (retainsMessages(options.policyOf(queue))) this.#hadPolicy.add(record);
    else if (this.#hadPolicy.has(record) || this.#predatesRemovalOfPolicy(queue)) {
      const binding = state.declarations.bindingOf(queue);
      if (this.#changes.isInFlight(queue) || (binding !== undefined && !this.#changes.remove(binding))) return false;
      this.#hadPolicy.delete(record);
    }
    return true;
  }

  /**
   * Whether the last change of the settings has removed the retention of this stream's topic. An earlier master may
   * have died between that change and the deletion of the stream.
   */
  #predatesRemovalOfPolicy(queue: string): boolean {
    const binding = this.#ports.state.declarations.bindingOf(queue);
    return binding !== undefined && binding.usedMs <= (this.#ports.options.retainedUntilMs(binding.topic) ?? -1);
  }

  /**
   * Logs the rules of retention if they have changed. False: they are not applied yet.
   *
   * Readers must learn of a gap if a topic has retained nothing for a while. The log never sees the messages of that
   * time, and a topic without messages has no `StreamRecord`. So the command adds a hole for all topics that lose their
   * retention, and another when they regain it.
   */
  #logRetention(): boolean {
    const { state, options, proposer } = this.#ports;
    if (state.applied < this.#through) return false;
    if (!this.#mayDifferFromPolicies) return true;
    if (!options.arePoliciesInForce()) return false;
    const { retention, records } = state.messages.streams;
    const wanted = encodeRetention(options.retentionRules());
    const commands: Uint8Array[] = [];
    for (const host of new Set([...retention.keys(), ...wanted.keys()])) {
      const [oldText = '', text = ''] = [retention.get(host), wanted.get(host)];
      if (text === oldText) continue;
      const [before, after] = [decodeRetention(oldText), decodeRetention(text)];
      // With the arguments swapped, the function finds the topics that gain retention. Only those that have lost it
      // before (`hasLapsed`) need a hole.
      const regained = findLostRetention(after, before).filter((topics) => records.hasLapsed(topics));
      commands.push(retentionCommand(host, text, [...findLostRetention(before, after), ...regained]));
    }
    if (commands.length > 0 && proposer.propose(commands) === null) return false;
    if (commands.length > 0) this.#through = proposer.position;
    this.#mayDifferFromPolicies = false;
    return commands.length === 0;
  }
}
