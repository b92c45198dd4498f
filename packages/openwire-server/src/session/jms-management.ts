import {
  bareName,
  deletionDestination,
  destinationLists,
  readableNameBytesMax,
  scheduleCommandTopic,
} from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import { destinationOperations } from '../codec/layouts.ts';
import { JmsRefusal } from '../jms-refusal.ts';
import {
  isJmsTemporary,
  splitJmsDestination,
  toJmsDestination,
  toStompDestination,
} from '../messages/jms-destinations.ts';
import { destinationAdvisoryTopics, sendDestinationAdvisory } from './destination-advisory.ts';
import { keyOfId } from './jms-context.ts';
import type { CommandHead, Draft, Structure } from '../codec/layouts.ts';
import type { JmsDestination } from '../messages/jms-destinations.ts';
import type { StompHeaders } from '../stomp-headers.ts';
import type { JmsContext } from './jms-context.ts';
import type { JmsTemporaries } from './jms-temporaries.ts';
import type { OnAnswer } from './stomp-requests.ts';

type Variant = JmsDestination['variant'];

/** A consumer of the advisories about one kind of destination. */
interface Watcher {
  readonly id: Draft<'ConsumerId'> & { readonly sessionId: number };
  readonly variant: Variant;
}

const variantsByTopic: ReadonlyMap<string | null, Variant> = new Map(
  Object.entries(destinationAdvisoryTopics).map(([variant, { name }]) => [name, variant as Variant]),
);
/** Begins the `id` of a watcher's STOMP subscription. Those of consumers are numbers. */
const subscriptionPrefix = 'destinations-';
/** A `DestinationSource` has four. */
const watchersMax = 32;
const scheduleCommandName = bareName(scheduleCommandTopic);

/** ActiveMQ carries a command for its scheduler out at once, also in a transacted session. */
export function withoutSchedulerTransaction(message: Structure<'Message'>): Structure<'Message'> {
  const isCommand = message.transactionId !== null && message.destination?.name === scheduleCommandName;
  return isCommand && message.destination.variant === 'topic' ? { ...message, transactionId: null } : message;
}

/** Serves the calls with which a JMS client manages destinations: `DestinationSource` and `destroyDestination`. */
export class JmsManagement {
  readonly #context: JmsContext;
  readonly #temporaries: JmsTemporaries;
  /** By the `id` of their subscriptions. */
  readonly #watchers = new Map<string, Watcher>();
  /** The user's temporary destinations, by their names; null until a consumer asks for them. */
  #knownTemporaries: Map<string, JmsDestination> | null = null;

  constructor(context: JmsContext, temporaries: JmsTemporaries) {
    this.#context = context;
    this.#temporaries = temporaries;
  }

  /** Carries out `destroyDestination`. False: the command is another one. */
  destroy(command: Structure<'DestinationInfo'>): boolean {
    const { stomp, client } = this.#context;
    if (command.operation !== destinationOperations.remove || command.destination === null) return false;
    const parts = splitJmsDestination(command.destination);
    if (parts.some(isJmsTemporary)) return false;
    const head: CommandHead = { commandId: command.commandId, responseRequired: command.responseRequired };
    // The session refuses a name that is too long, but would close the connection for a body that is.
    const bytes = Buffer.from(toStompDestination(parts, this.#temporaries)).subarray(0, readableNameBytesMax + 1);
    const onAnswer: OnAnswer = (refusal) => client.answer(head, refusal);
    stomp.write('SEND', [['destination', deletionDestination]], onAnswer, { bytes, hasContentLength: true });
    return true;
  }

  /**
   * Serves a consumer of a `DestinationSource`. The answer follows the advisories of the existing destinations. False:
   * the consumer is another one, or asks for more than all advisories as they come.
   */
  watch(info: Structure<'ConsumerInfo'>): boolean {
    const { client, connectionId, isRestricted, restoration } = this.#context;
    const { destination, consumerId, selector, subscriptionName, prefetch } = info;
    const variant = destination?.variant === 'topic' ? variantsByTopic.get(destination.name) : undefined;
    if (variant === undefined || consumerId === null || selector !== null || subscriptionName !== null) return false;
    // After a fail-over, a client can replay any consumer without its prefetch.
    if (isRestricted || (prefetch === 0 && !restoration.isReplaying)) return false;
    const head: CommandHead = { commandId: info.commandId, responseRequired: info.responseRequired };
    const subscription = subscriptionPrefix + keyOfId(consumerId);
    // If the connection broke before the answer, the client sends the command twice.
    if (this.#watchers.has(subscription)) client.answer(head);
    else if (this.#watchers.size >= watchersMax) {
      const text = `A connection may have ${watchersMax} consumers of advisories. Stop each DestinationSource that is done.`;
      this.#context.refuse(head, new JmsRefusal('limit-reached', text));
    } else this.#begin(subscription, { id: { ...consumerId, connectionId }, variant }, head);
    return true;
  }

  #begin(subscription: string, watcher: Watcher, head: CommandHead): void {
    const { stomp, client } = this.#context;
    const { variant } = watcher;
    this.#watchers.set(subscription, watcher);
    const onAnswer: OnAnswer = (refusal) => {
      if (refusal !== null) this.#watchers.delete(subscription);
      client.answer(head, refusal);
    };
    if (variant === 'queue' || variant === 'topic') {
      const headers: StompHeaders = [
        ['id', subscription],
        ['destination', destinationLists[variant]],
      ];
      stomp.write('SUBSCRIBE', headers, onAnswer);
    } else if (this.#knownTemporaries === null) {
      this.#knownTemporaries = new Map();
      this.#temporaries.listAll((destination, exists) => this.#handleTemporary(destination, exists), onAnswer);
    } else {
      for (const known of this.#knownTemporaries.values())
        if (known.variant === variant) sendDestinationAdvisory(this.#context, watcher.id, known, true);
      onAnswer(null);
    }
  }

  #handleTemporary(destination: JmsDestination, exists: boolean): void {
    const key = `${destination.variant} ${destination.name}`;
    if (exists) this.#knownTemporaries!.set(key, destination);
    else this.#knownTemporaries!.delete(key);
    for (const { id, variant } of this.#watchers.values())
      if (variant === destination.variant) sendDestinationAdvisory(this.#context, id, destination, exists);
  }

  /** Ends the watchers that a `RemoveInfo` names. */
  remove(removed: Structure<'ConsumerId'> | Structure<'SessionId'>): void {
    for (const [subscription, { id, variant }] of this.#watchers) {
      const isNamed =
        removed.kind === 'SessionId'
          ? id.sessionId === removed.value
          : subscription === subscriptionPrefix + keyOfId(removed);
      if (!isNamed) continue;
      this.#watchers.delete(subscription);
      // The SUBSCRIBE may still be refused, and this frame then too.
      if (variant === 'queue' || variant === 'topic')
        this.#context.stomp.write('UNSUBSCRIBE', [['id', subscription]], () => {});
    }
  }

  /** Handles a MESSAGE. False: it belongs to another subscription. */
  deliver(frame: Frame, subscription: string): boolean {
    if (!subscription.startsWith(subscriptionPrefix)) return false;
    const added = frame.header('lockstep-added');
    const name = added ?? frame.header('lockstep-removed') ?? '';
    const watcher = this.#watchers.get(subscription);
    // A JMS client would take the end of such a name for options.
    const destination = name.includes('?') ? null : toJmsDestination(name, this.#temporaries);
    if (watcher !== undefined && destination !== null)
      sendDestinationAdvisory(this.#context, watcher.id, destination, added !== undefined);
    return true;
  }
}
