import {
  addressOfTopic,
  ExchangeNames,
  parseExchangeAddress,
  plainName,
  quoteForError,
  quoteForShell,
  readName,
} from '@lockstep/kernel';
import type { Exchange } from '@lockstep/kernel';
import type { Message } from '@lockstep/core';
import { FrameError } from '../frame-error.ts';

/** A destination that a client has written under the name of a declared exchange. */
export interface ExchangeDestination {
  readonly address: string;
  readonly exchange: Exchange;
  /** The canonical name; for a subscription it may be a pattern. */
  readonly topic: string;
}

/**
 * An ERROR gives both names, address and topic, for the session's subscriptions and for this many of its latest
 * destinations.
 */
const rememberedMax = 64;

/** Translates one session's addresses of declared exchanges into topics, and gives both names in its ERROR. */
export class ExchangeDestinations {
  readonly #current: () => ExchangeNames;
  readonly #recent: ExchangeDestination[] = [];

  /** `current` returns the exchanges of the settings in force. */
  constructor(current: () => ExchangeNames = () => ExchangeNames.none) {
    this.#current = current;
  }

  /** The declared exchanges. Each change of the settings replaces the object. */
  get declared(): ExchangeNames {
    return this.#current();
  }

  /** Null: the text is not the address of a declared exchange. */
  resolve(command: 'SEND' | 'SUBSCRIBE', address: string): ExchangeDestination | FrameError | null {
    const parsed = parseExchangeAddress(address);
    const exchange = parsed === null ? undefined : this.declared.find(parsed.name);
    if (parsed === null || exchange === undefined) return null;
    if (parsed.key === null) {
      const message = `${command}: a slash in the key of an exchange: ${quoteForError(address)}`;
      return new FrameError({
        code: 'invalid-destination',
        message,
        hint: 'Write a slash as %2F. Dots separate the levels of a key.',
      });
    }
    const topic = readName(address, { exchanges: this.declared, isPattern: command === 'SUBSCRIBE' });
    const destination = { address, exchange, topic };
    if (this.#recent.push(destination) > rememberedMax) this.#recent.shift();
    return destination;
  }

  /** Where an error message gives one of the two names of a destination, adds the other one. */
  toClientText(text: string, subscribed: readonly ExchangeDestination[]): string {
    for (const { address, topic } of [...this.#recent.toReversed(), ...subscribed]) {
      const names = [quoteForError(address), quoteForError(topic)] as const;
      for (const name of names) {
        const at = text.indexOf(name);
        if (at === -1 || !/^(?:$|[:,]? )/.test(text.slice(at + name.length))) continue;
        return `${text.slice(0, at)}${names[0]} (${names[1]})${text.slice(at + name.length)}`;
      }
    }
    return text;
  }
}

/** The error for the address of an exchange that is not declared; null: it is another kind of destination. */
export function unknownExchange(command: string, address: string): FrameError | null {
  const name = parseExchangeAddress(address)?.name;
  if (name === undefined) return null;
  const message = `${command}: no such exchange: ${quoteForError(address)}`;
  if (name === '')
    return new FrameError({
      code: 'invalid-destination',
      message,
      hint: 'In place of the default exchange, use /queue/NAME.',
    });
  // The hint suggests a command. A name that the command would take for a pattern or an option is replaced by `NAME`.
  const word = /^-|\*$/.test(name) || name.length > 255 ? 'NAME' : quoteForShell(name);
  const type = name === 'amq.headers' || name === 'amq.match' ? 'headers' : 'topic';
  return new FrameError({
    code: 'invalid-destination',
    message,
    hint: `An administrator can add it with: lockstep exchanges set ${word} type=${type}\nThe types are topic, direct, fanout and headers.`,
  });
}

/**
 * Returns the `destination` of a MESSAGE for a subscription to these exchanges; null: the message is from none of them.
 * `isOnlySource`: the subscription has no other destinations, so a message from a queue has come through an exchange.
 */
export function toExchangeAddress(
  subscribed: readonly ExchangeDestination[],
  { destination, topic }: Message,
  isOnlySource: boolean,
): string | null {
  for (const { exchange } of subscribed) {
    const address = addressOfTopic(exchange, plainName(isOnlySource ? (topic ?? destination) : destination));
    if (address !== null) return address;
  }
  return null;
}
