import { joinComposite, splitComposite } from '@lockstep/core';
import type { Access, Action, Plan } from '@lockstep/core';
import { bareName, bareNameBytesMax, chosenNameOf, drawFullName, homeBrokerOf, quoteForError } from '@lockstep/kernel';
import type { Random, SessionId } from '@lockstep/kernel';

import type { Frame } from '../../codec/index.ts';
import { FrameError } from '../frame-error.ts';
import type { Deliveries } from '../deliveries/deliveries.ts';
import type { StompLimits } from '../limits.ts';
import type { PendingBrokerRequests } from '../pending-broker-request.ts';
import type { SessionBroker } from './host-broker.ts';
import type { TemporaryDestinations } from './temporary-destinations.ts';

/** The parts of `SessionContext` that named temporary destinations use. */
interface HoldingSession {
  readonly id: SessionId;
  readonly access: Access;
  readonly restricted: object | null;
  readonly limits: StompLimits;
  readonly broker: SessionBroker;
  readonly temporary: TemporaryDestinations;
  readonly temporaryOwner: string;
  readonly deliveries: Deliveries;
  readonly unanswered: PendingBrokerRequests;
  readonly completions: Map<number, (isAccepted: boolean) => void> | null;
  permits(action: Action, destination: string): boolean;
  requireCatchUp(): FrameError | null;
}

/** What a full name is made from. */
interface NameSources {
  readonly secrets: Pick<Random, 'below'>;
  readonly self: { readonly broker: string };
}

/**
 * The named temporary destinations as one session sees them (ADR 0067). It translates chosen names into full names, and
 * claims and deletes them. The broker closes a session that loses a name, so what the session holds is known here. For
 * any other name, a slave first catches up with the master: the name may have been created, deleted or created anew
 * at another node.
 */
export class ChosenNames {
  readonly #context: HoldingSession;
  readonly #options: NameSources;
  /** The full names by the chosen names that the client has claimed. Null: it has not been looked up yet. */
  readonly #claimed = new Map<string, string | null>();
  /** The token of the session's latest claim or deletion. */
  #lastChange = 0;

  constructor(context: HoldingSession, options: NameSources) {
    this.#context = context;
    this.#options = options;
  }

  /** The user whose names the session uses. All clients without a login are one user. */
  get login(): string {
    return this.#context.access.owner ?? '';
  }

  /** Returns why the session cannot use named temporary destinations at all; null: it can. */
  refuseUse(command: string, written: string): FrameError | null {
    if (this.#context.restricted === null) return null;
    const message = `${command} ${quoteForError(written)}: this is closed to restricted users`;
    return new FrameError({ code: 'forbidden', message });
  }

  /** The full name for a SEND or SUBSCRIBE. Only the holder may subscribe. */
  resolve(command: 'SEND' | 'SUBSCRIBE', chosen: string): string | FrameError {
    const found = this.#find(command, chosen);
    if (found instanceof FrameError) return found;
    if (command === 'SUBSCRIBE' && found !== this.#claimed.get(chosen)) return notHeld(command, chosen);
    return found ?? (command === 'SEND' ? notExisting(chosen) : notHeld(command, chosen));
  }

  /**
   * The full name for `reply-to`, and for `lockstep-temporary:optional`. A destination that does not exist gets one to
   * which nothing is ever delivered.
   */
  resolveOptional(chosen: string): string | FrameError {
    return this.#find('SEND', chosen) ?? this.#drawFullName(chosen);
  }

  /** For `lockstep-temporary:check`: refuses a full name of this broker whose destination does not exist. */
  refuseDeleted(destination: string): FrameError | null {
    const chosen = chosenNameOf(destination);
    if (chosen === null || homeBrokerOf(destination) !== this.#options.self.broker) return null;
    if (this.#context.broker.findTemporary(destination, '') !== undefined) return null;
    return this.#context.requireCatchUp() ?? notExisting(chosen);
  }

  /** The chosen name in a full name, if the session's user has that destination at present; otherwise null. */
  ownChosenNameOf(fullName: string): string | null {
    const { broker, restricted } = this.#context;
    const chosen = restricted === null ? chosenNameOf(fullName) : null;
    return chosen !== null && broker.findTemporary(chosen, this.login)?.queue === fullName ? chosen : null;
  }

  claim(frame: Frame, chosen: string): FrameError | null {
    const { id: session, broker, limits, temporary, completions } = this.#context;
    const destination = this.#drawFullName(chosen);
    if (destination instanceof FrameError) return destination;
    // A claim takes room in the broker, so it is open only to users who may store messages.
    if (!this.#context.permits('write', destination))
      return new FrameError({
        code: 'forbidden',
        message: `SEND ${quoteForError(chosen)}: a claim needs the write permission for some destination`,
      });
    if (!this.#claimed.has(chosen)) {
      if (this.#claimed.size >= limits.subscriptions) return tooManyClaims(chosen, limits.subscriptions);
      this.#claimed.set(chosen, null);
    }
    temporary.ensureRegistered('SEND', chosen);
    const token = this.#addRequest(chosen, frame.header('receipt'));
    completions?.set(token, (isAccepted) => {
      if (!isAccepted) this.#forget(chosen);
    });
    broker.submit({ type: 'claimTemporary', session, token, destination, login: this.login });
    return null;
  }

  delete(frame: Frame, chosen: string): FrameError | null {
    const fullName = this.#claimed.get(chosen);
    if (fullName === undefined) return notHeld('SEND', chosen);
    const subscribed = [...this.#context.deliveries.all()].flatMap(({ destination }) => splitComposite(destination));
    if (fullName !== null && subscribed.includes(fullName))
      return new FrameError({
        code: 'in-use',
        message: `SEND ${quoteForError(chosen)}: the temporary destination still has a subscription`,
        hint: 'Unsubscribe before you delete it.',
      });
    this.#submitDeletion(chosen, frame.header('receipt'));
    return null;
  }

  /** Called for DISCONNECT. After any other end of the connection, its client may come back for its names. */
  deleteAll(): void {
    for (const chosen of [...this.#claimed.keys()]) this.#submitDeletion(chosen, undefined);
  }

  /**
   * Removes the checks that the owner of a temporary destination always passes, for those that the session holds. The
   * permissions cannot tell the holder from a full name.
   */
  withoutHeld(plan: Plan): Plan {
    return plan.flatMap((check) => {
      if (check.destination === null || check.action === 'write') return [check];
      const others = splitComposite(check.destination).filter((part) => !this.#holds(part));
      return others.length === 0 ? [] : [{ ...check, destination: joinComposite(others) }];
    });
  }

  #holds(destination: string): boolean {
    return this.#claimed.get(chosenNameOf(destination) ?? '') === destination;
  }

  /** Returns the full name; null: the user has no such destination. */
  #find(command: string, chosen: string): string | null | FrameError {
    const { broker, temporary, temporaryOwner, unanswered } = this.#context;
    const isCurrent = broker.isAtMaster && this.#lastChange <= unanswered.answeredThrough;
    const known =
      this.#claimed.get(chosen) ??
      this.refuseUse(command, chosen) ??
      (isCurrent ? null : this.#context.requireCatchUp());
    if (known !== null) return known;
    const found = broker.findTemporary(chosen, this.login);
    if (found?.owner === temporaryOwner && this.#claimed.has(chosen)) {
      this.#claimed.set(chosen, found.queue);
      temporary.setChosenName(found.queue, chosen);
    }
    return found?.queue ?? null;
  }

  #drawFullName(chosen: string): string | FrameError {
    const fullName = drawFullName(chosen, this.#options.self.broker, this.#options.secrets);
    const excessBytes = Buffer.byteLength(bareName(fullName)) - bareNameBytesMax;
    if (excessBytes <= 0) return fullName;
    return new FrameError({
      code: 'invalid-destination',
      message: `SEND ${quoteForError(chosen)}: the name of the temporary destination is ${excessBytes} bytes too long`,
      hint: 'Each byte other than a letter, a digit or a hyphen counts three times.',
    });
  }

  #submitDeletion(chosen: string, receipt: string | undefined): void {
    const { id: session, broker } = this.#context;
    this.#forget(chosen);
    const token = this.#addRequest(chosen, receipt);
    broker.submit({ type: 'deleteTemporary', session, token, destination: chosen, login: this.login });
  }

  #addRequest(chosen: string, receipt: string | undefined): number {
    this.#lastChange = this.#context.unanswered.add('SEND', chosen, receipt, 0);
    return this.#lastChange;
  }

  #forget(chosen: string): void {
    const fullName = this.#claimed.get(chosen) ?? null;
    if (fullName !== null) this.#context.temporary.setChosenName(fullName, null);
    this.#claimed.delete(chosen);
  }
}

function notExisting(chosen: string): FrameError {
  return new FrameError({
    code: 'not-found',
    message: `SEND ${quoteForError(chosen)}: the temporary destination does not exist`,
    hint: 'It was never claimed, or it has been deleted. To reach that of another user, send to the reply-to of a request.',
  });
}

function notHeld(command: string, chosen: string): FrameError {
  return new FrameError({
    code: 'not-found',
    message: `${command}: ${quoteForError(chosen)} is not a temporary destination of this connection`,
    hint: 'Claim it first, by a SEND with lockstep-temporary:claim.',
  });
}

function tooManyClaims(chosen: string, max: number): FrameError {
  return new FrameError({
    code: 'limit-reached',
    message: `SEND ${quoteForError(chosen)}: more than ${max} named temporary destinations on one connection`,
    hint: 'Delete those that you no longer need, with lockstep-temporary:delete.',
  });
}
