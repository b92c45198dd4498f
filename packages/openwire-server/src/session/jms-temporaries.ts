import {
  bareName,
  destinationName,
  isTemporary,
  kindOf,
  namedTemporaryName,
  RecentMap,
  temporaryListDestination,
} from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import { destinationOperations } from '../codec/layouts.ts';
import { JmsRefusal } from '../jms-refusal.ts';
import { isJmsTemporary, isJmsTopic, jmsDestination, readableJmsName } from '../messages/jms-destinations.ts';
import { refuseOversizedHeaders } from '../stomp-headers.ts';
import { sendDestinationAdvisory } from './destination-advisory.ts';
import type { CommandHead, Draft, Structure } from '../codec/layouts.ts';
import type { JmsDestination, TemporaryTranslation } from '../messages/jms-destinations.ts';
import type { StompHeaders } from '../stomp-headers.ts';
import type { JmsContext } from './jms-context.ts';
import type { OnAnswer } from './stomp-requests.ts';

/** The `id` of the subscription to the broker's list of temporary destinations. Those of consumers are numbers. */
export const listSubscription = 'temporary-destinations';

const foreignDeletion = new JmsRefusal('forbidden', 'Only its own connection can delete a temporary destination.');

/** A destination that is not among so many of the latest is announced again before its next request. */
const announcedMax = 256;

/** The JMS kinds of the STOMP names that stand for temporary destinations. */
const variantsByKind: ReadonlyMap<string | null, JmsDestination['variant']> = new Map([
  ['named-temp-queue', 'tempQueue'],
  ['named-temp-topic', 'tempTopic'],
  ['temp-queue', 'tempQueue'],
  ['temp-topic', 'tempTopic'],
  ['remote-temp-queue', 'queue'],
  ['remote-temp-topic', 'topic'],
] as const);

/**
 * The temporary destinations of a connection, and the advisories about them.
 *
 * The client refuses to send to a temporary destination that no advisory has announced. It gets an advisory for each
 * one of its own user. Any other appears to it as an ordinary queue or topic with the secret full name, which it does
 * not check, so that any connection can send the reply.
 */
export class JmsTemporaries implements TemporaryTranslation {
  readonly #context: JmsContext;
  /** The destinations that this connection has created: their STOMP names, by their short named form. */
  readonly #own = new Map<string, string>();
  /** The client's consumer of advisories; null: it has none. */
  #watching: Draft<'ConsumerId'> | null = null;
  /** Gets all changes of the broker's list; null: nobody has asked for them. */
  #onListed: ((destination: JmsDestination, exists: boolean) => void) | null = null;
  #isListing = false;
  /** The latest destinations of which the client has been told; null: there were none so far. */
  #announced: RecentMap<string> | null = null;

  constructor(context: JmsContext) {
    this.#context = context;
  }

  toStomp(destination: JmsDestination): string {
    if (isTemporary(destination.name)) return destination.name;
    const name = shortNameOf(destination);
    return this.#own.get(name) ?? name;
  }

  toJms(name: string): JmsDestination | null {
    return describe(this.#shownNameOf(name));
  }

  /** Lets the client send to the `reply-to` of a request that it is about to get, which may overtake the broker's list. */
  allowReply(replyTo: string): void {
    const name = this.#shownNameOf(replyTo);
    if (name !== replyTo && this.#announced?.has(name) !== true) this.#announce(name, true);
  }

  /**
   * Any user can choose any name, so a chosen name stands only for the destinations of this connection's user. Otherwise
   * a user could choose the name of another, and get that user's replies.
   */
  #shownNameOf(name: string): string {
    return (isTemporary(name) ? this.#context.ownChosenNameOf(name) : null) ?? name;
  }

  handle(command: Structure<'DestinationInfo'>): void {
    const { client, limits, restoration } = this.#context;
    const head: CommandHead = { commandId: command.commandId, responseRequired: command.responseRequired };
    const destination = jmsDestination(command.destination?.variant ?? 'queue', command.destination?.name ?? '');
    const isAdded = command.operation === destinationOperations.add;
    // Any other destination comes into being with its first use. One with a full name is not the client's to delete.
    if (!isJmsTemporary(destination) || isTemporary(destination.name))
      return isAdded ? client.answer(head) : this.#context.refuse(head, foreignDeletion);
    const refusal = refuseOversizedHeaders(
      [
        ['destination', destination.name],
        ['id', destination.name],
      ],
      limits,
    );
    if (refusal !== null) return this.#context.refuse(head, refusal);
    const onAnswer: OnAnswer = (answer) => client.answer(head, answer);
    if (isAdded) restoration.carryOut((handle) => this.#create(destination, handle), onAnswer);
    else this.#delete(shortNameOf(destination), head);
  }

  #create(destination: JmsDestination, onAnswer: OnAnswer): void {
    const name = shortNameOf(destination);
    if (this.#context.isRestricted) return this.#createSecret(destination, onAnswer);
    this.#own.set(name, name);
    this.#context.stomp.write(
      'SEND',
      [
        ['destination', name],
        ['lockstep-temporary', 'claim'],
      ],
      (refusal) => {
        if (refusal !== null) this.#own.delete(name);
        onAnswer(refusal);
      },
    );
  }

  /**
   * A restricted user cannot choose names, and gets a destination that ends with the connection. The subscription
   * creates it, and keeps the session from subscribing by itself when the name appears in a `reply-to`.
   */
  #createSecret(destination: JmsDestination, onAnswer: OnAnswer): void {
    const name = shortNameOf(destination);
    if (this.#own.has(name)) return onAnswer(null);
    const secret = destinationName(isJmsTopic(destination) ? 'temp-topic' : 'temp-queue', destination.name);
    const headers: StompHeaders = [
      ['id', name],
      ['destination', secret],
      ['selector', 'FALSE'],
    ];
    this.#own.set(name, secret);
    this.#context.stomp.write('SUBSCRIBE', headers, (refusal) => {
      if (refusal !== null) this.#own.delete(name);
      onAnswer(refusal);
    });
  }

  #delete(name: string, head: CommandHead): void {
    const { stomp, client, isRestricted, isFaultTolerant } = this.#context;
    const stompName = this.#own.get(name);
    // As in ActiveMQ, deleting a destination twice is no error. A pool does so with each one.
    if (stompName === undefined) return client.answer(head);
    this.#own.delete(name);
    // After a fail-over, the client neither repeats an unanswered deletion nor gives it up: its thread waits for ever.
    // If this node dies before the deletion is stored, the destination ends because nobody claims it again.
    if (isFaultTolerant) client.answer(head);
    const waiting: CommandHead = isFaultTolerant ? { ...head, responseRequired: false } : head;
    const onDeleted: OnAnswer = (refusal) => {
      if (refusal === null || refusal.code === 'not-found') return client.answer(waiting);
      this.#own.set(name, stompName);
      client.answer(waiting, refusal);
    };
    if (isRestricted) return stomp.write('UNSUBSCRIBE', [['id', name]], onDeleted);
    const headers: StompHeaders = [
      ['destination', name],
      ['lockstep-temporary', 'delete'],
    ];
    stomp.write('SEND', headers, onDeleted);
  }

  /** Serves the client's consumer of advisories. The answer follows the advisories of the existing destinations. */
  watch(info: Structure<'ConsumerInfo'>): void {
    const { client, connectionId, isRestricted } = this.#context;
    const head: CommandHead = { commandId: info.commandId, responseRequired: info.responseRequired };
    if (this.#watching !== null) return client.answer(head);
    this.#watching = { ...info.consumerId!, connectionId };
    if (isRestricted) return client.answer(head);
    this.#list((refusal) => client.answer(head, refusal));
  }

  /** Reports each temporary destination of the user before `onAnswer`, and each change after it. Call it only once. */
  listAll(onListed: (destination: JmsDestination, exists: boolean) => void, onAnswer: OnAnswer): void {
    this.#onListed = onListed;
    this.#list(onAnswer);
  }

  /** Begins the broker's list, or begins it anew. */
  #list(onAnswer: OnAnswer): void {
    const { stomp } = this.#context;
    const id: StompHeaders[number] = ['id', listSubscription];
    if (this.#isListing) stomp.write('UNSUBSCRIBE', [id], () => {});
    this.#isListing = true;
    stomp.write('SUBSCRIBE', [id, ['destination', temporaryListDestination]], onAnswer);
  }

  /** Handles a MESSAGE of `listSubscription`. */
  handleListed(frame: Frame): void {
    const name = frame.header('lockstep-temporary-destination') ?? '';
    const exists = frame.header('lockstep-temporary') === 'created';
    const destination = describe(name);
    if (destination !== null) this.#onListed?.(destination, exists);
    this.#announce(name, exists);
  }

  #announce(name: string, exists: boolean): void {
    const destination = describe(name);
    // The client knows its own, and would replace its object by one that it cannot delete.
    if (this.#watching === null || destination === null || this.#own.has(name)) return;
    if (exists) (this.#announced ??= new RecentMap(announcedMax)).add(name);
    else this.#announced?.delete(name);
    sendDestinationAdvisory(this.#context, this.#watching, destination, exists);
  }
}

function shortNameOf(destination: JmsDestination): string {
  return namedTemporaryName(isJmsTopic(destination) ? 'topic' : 'queue', destination.name);
}

/** Null: the name is not that of a temporary destination. A full name stays whole, so that `toStomp` recognises it. */
function describe(name: string): JmsDestination | null {
  const variant = variantsByKind.get(kindOf(name));
  const readable = readableJmsName(isTemporary(name) ? name : bareName(name));
  return variant === undefined || readable === null ? null : jmsDestination(variant, readable);
}
