import { quoteForError } from '@lockstep/kernel';
import { FrameError } from '../session/frame-error.ts';
import { sendArgumentRows, subscribeArgumentRows } from './argument-uses.ts';
import { sendKinds, subscriptionKinds } from './destination-kinds.ts';
import type { KindDescription, SendKind, SubscriptionKind, Target } from './destination-kinds.ts';
import type { HeaderSource } from './header-rule.ts';
import type { HeaderRow } from './header-use.ts';
import { keyRows, sendRows } from './send-uses.ts';
import { ackRows, nackRows, unsubscribeRows } from './settle-uses.ts';
import { subscribeRows } from './subscribe-uses.ts';

/**
 * What each header of one frame does in each kind of destination. No other code refuses a header because of the kind of
 * destination.
 */
export class HeaderMatrix<Kind extends string> {
  readonly kinds: Readonly<Record<Kind, KindDescription>>;
  readonly rows: readonly HeaderRow<Kind>[];
  /** The rows that each kind refuses, so that a frame is searched only for these few headers. */
  readonly #refusals = new Map<Kind, { readonly row: HeaderRow<Kind>; readonly remedy: string }[]>();

  constructor(kinds: Readonly<Record<Kind, KindDescription>>, rows: readonly HeaderRow<Kind>[]) {
    this.kinds = kinds;
    this.rows = rows;
    for (const kind of Object.keys(kinds) as Kind[]) {
      const refusals = rows.flatMap((row) => {
        const treatment = row.treatments[kind];
        return treatment.is === 'refused' ? [{ row, remedy: treatment.remedy }] : [];
      });
      this.#refusals.set(kind, refusals);
    }
  }

  /** Returns the error for a header that one of the frame's destinations refuses; null: there is none. */
  findRefusal(frame: HeaderSource, targets: readonly Target<Kind>[]): FrameError | null {
    for (const { destination, kind } of targets) {
      const found = this.findRefused(frame, kind);
      if (found === null) continue;
      const cause = `${quoteForError(destination)} ${this.kinds[kind].predicate}`;
      return new FrameError({
        code: 'unsupported',
        message: `${frame.command}: ${found.header}, but ${cause}`,
        hint: found.remedy,
      });
    }
    return null;
  }

  /** Returns the first of the frame's headers that this kind refuses, as `name:value`. */
  findRefused(frame: HeaderSource, kind: Kind): { readonly header: string; readonly remedy: string } | null {
    for (const { row, remedy } of this.#refusals.get(kind)!) {
      const header = findAsking(frame, row);
      if (header !== null) return { header, remedy };
    }
    return null;
  }
}

/** Returns the header as `name:value` if the frame asks for the row's use (`HeaderUse`); otherwise null. */
export function findAsking(frame: HeaderSource, { rule, isAsked }: HeaderRow<never>): string | null {
  for (const name of rule.names) {
    const text = frame.header(name);
    if (text === undefined || text === '') continue;
    const value = rule.type.parse(text);
    const asks = value !== undefined && value !== rule.absent && (isAsked?.(value, frame) ?? true);
    return asks ? `${name}:${quoteForError(text)}` : null;
  }
  return null;
}

/** The frames whose headers depend on a destination. */
export const headerMatrices: {
  readonly SEND: HeaderMatrix<SendKind>;
  readonly SUBSCRIBE: HeaderMatrix<SubscriptionKind>;
  readonly UNSUBSCRIBE: HeaderMatrix<SubscriptionKind>;
  readonly ACK: HeaderMatrix<SubscriptionKind>;
  readonly NACK: HeaderMatrix<SubscriptionKind>;
} = {
  SEND: new HeaderMatrix(sendKinds, [...sendRows, ...keyRows, ...sendArgumentRows]),
  SUBSCRIBE: new HeaderMatrix(subscriptionKinds, [...subscribeRows, ...subscribeArgumentRows]),
  UNSUBSCRIBE: new HeaderMatrix(subscriptionKinds, unsubscribeRows),
  ACK: new HeaderMatrix(subscriptionKinds, ackRows),
  NACK: new HeaderMatrix(subscriptionKinds, nackRows),
};

/**
 * `headerMatrices.SEND` without the rows for keys. It is faster, and serves the many SENDs for which `mayHaveKey` is
 * false.
 */
export const keylessSendMatrix: HeaderMatrix<SendKind> = new HeaderMatrix(sendKinds, [
  ...sendRows,
  ...sendArgumentRows,
]);
