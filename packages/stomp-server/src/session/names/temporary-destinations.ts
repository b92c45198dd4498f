import { splitComposite } from '@lockstep/core';
import {
  drawDigits,
  isOfKind,
  isTemporary,
  quoteForError,
  replaceTemporaryNames,
  temporaryName,
  temporarySecretDigits,
} from '@lockstep/kernel';
import type { Random } from '@lockstep/kernel';
import { FrameError } from '../frame-error.ts';

type Command = 'SEND' | 'SUBSCRIBE';
type Secrets = Pick<Random, 'below'>;

export type TemporaryNames = Pick<TemporaryDestinations, 'resolve' | 'refuseSubscribe'>;

/** Leaves the client's names as they are. For a look at a frame that must not create a destination yet. */
export const unresolvedTemporaryNames: TemporaryNames = {
  resolve: (_command, written) => written,
  refuseSubscribe: () => null,
};

/**
 * Maps the client's names of its temporary destinations to canonical names, by which all clients know them. Canonical
 * names are never reused, are unique across all logical brokers, and can't be guessed.
 */
export class TemporaryDestinations {
  readonly #owner: string;
  readonly #max: number;
  readonly #secrets: Secrets;
  readonly #register: (owner: string, command: Command, written: string) => void;
  readonly #refuseMore: (command: Command) => FrameError | null;
  /** Canonical names by the client's names, and vice versa. */
  readonly #canonical = new Map<string, string>();
  readonly #written = new Map<string, string>();
  /** Destinations from which the client has unsubscribed, the earliest first. */
  readonly #unsubscribed = new Set<string>();
  /** Destinations without a message or a subscription of the client so far. A refused frame can leave one behind. */
  readonly #unused = new Set<string>();
  #count = 0;
  #isRegistered = false;

  /**
   * `register`: called before the first use of a queue that is deleted with the connection. Its last two parameters
   * identify the SEND or SUBSCRIBE for error messages. `refuseMore`: a further limit.
   */
  constructor(
    owner: string,
    max: number,
    secrets: Secrets,
    register: (owner: string, command: Command, written: string) => void,
    refuseMore: (command: Command) => FrameError | null = () => null,
  ) {
    this.#refuseMore = refuseMore;
    this.#owner = owner;
    this.#max = max;
    this.#secrets = secrets;
    this.#register = register;
  }

  /** How many destinations the connection has made. */
  get created(): number {
    return this.#count;
  }

  isUnused(canonical: string): boolean {
    return this.#unused.has(canonical);
  }

  /** Records that the client sends or subscribes to the destination, which can be a composite. */
  markUsed(destination: string): void {
    if (this.#unused.size > 0) for (const part of splitComposite(destination)) this.#unused.delete(part);
  }

  /**
   * The canonical name of one of the client's destinations, created on first use. The caller has validated `written`.
   */
  resolve(command: Command, written: string): string | FrameError {
    const known = this.#canonical.get(written);
    if (known !== undefined) return known;
    const refusal = this.#refuseMore(command);
    if (refusal !== null) return refusal;
    if (this.#canonical.size >= this.#max && !this.#dropUnused()) {
      return new FrameError({
        code: 'limit-reached',
        message: `${command} ${quoteForError(written)}: more than ${this.#max} temporary destinations on one connection`,
        hint: 'Use one for all requests, and identify replies by correlation-id. Temporary destinations are deleted with their connection.',
      });
    }
    const kind = isOfKind('temp-queue', written) ? 'queue' : 'topic';
    if (kind === 'queue') this.ensureRegistered(command, written);
    const secret = drawDigits(this.#secrets, temporarySecretDigits);
    const canonical = temporaryName(kind, ++this.#count, this.#owner, secret);
    this.#canonical.set(written, canonical);
    this.#written.set(canonical, written);
    this.#unused.add(canonical);
    return canonical;
  }

  /** Records the name by which the client knows a named temporary destination that it holds; null: it no longer does. */
  setChosenName(fullName: string, chosen: string | null): void {
    if (chosen === null) this.#written.delete(fullName);
    else this.#written.set(fullName, chosen);
  }

  /** Must be called before the connection uses a queue that is deleted with it. */
  ensureRegistered(command: Command, written: string): void {
    if (this.#isRegistered) return;
    this.#isRegistered = true;
    this.#register(this.#owner, command, written);
  }

  /** Why the client may not subscribe to a canonical name; null if it may. */
  refuseSubscribe(canonical: string): FrameError | null {
    if (!isTemporary(canonical)) return null;
    if (this.#written.has(canonical)) return null;
    return new FrameError({
      code: 'not-found',
      message: `SUBSCRIBE: ${quoteForError(canonical)} is not a temporary destination of this connection`,
      hint: 'Only the connection that created it, as /temp-queue/NAME or /temp-topic/NAME, can subscribe to it.',
    });
  }

  /**
   * Converts the canonical name of one of the client's destinations to the client's name. Returns other names
   * unchanged.
   */
  toClientName(destination: string): string {
    return this.#written.size === 0 ? destination : (this.#written.get(destination) ?? destination);
  }

  /** Like `toClientName`, for each canonical name in an error message. The message may have shortened them. */
  toClientText(text: string): string {
    return replaceTemporaryNames(text, (name) => {
      const start = name.replace(/\.{3}$/, '');
      const whole = start === name ? name : [...this.#written.keys()].find((one) => one.startsWith(start));
      return quoteForError(this.#written.get(whole ?? name) ?? name);
    });
  }

  /** Records whether the client is subscribed to the destination. */
  setSubscribed(canonical: string, isSubscribed: boolean): void {
    if (isSubscribed) this.#unsubscribed.delete(canonical);
    else if (this.#canonical.has(this.toClientName(canonical))) this.#unsubscribed.add(canonical);
  }

  /**
   * Makes space by dropping a destination from which the client has unsubscribed. Some clients create a temporary
   * destination for each request, and would otherwise reach the limit.
   */
  #dropUnused(): boolean {
    const [canonical] = this.#unsubscribed;
    if (canonical === undefined) return false;
    this.#unsubscribed.delete(canonical);
    this.#canonical.delete(this.toClientName(canonical));
    this.#written.delete(canonical);
    return true;
  }
}
