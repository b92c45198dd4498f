// Writes the ERROR and RECEIPT frames of a session, with destinations named as its client knows them.
import type { KeyResult } from '@lockstep/core';
import { withPlainNames } from '@lockstep/kernel';

import { writeError } from '../codec/index.ts';
import { hintInHost } from './frame-error.ts';
import type { FrameError } from './frame-error.ts';
import { writeKeyReceipt } from './keys/send-key.ts';
import type { PendingBrokerRequest } from './pending-broker-request.ts';
import type { SessionContext } from './session-context.ts';

/** `continues`: the connection stays open, which the header `refused` tells the client. */
export function writeRefusal(
  context: SessionContext,
  refusal: FrameError,
  receiptId: string | undefined,
  continues: boolean,
): void {
  const { code, hint, headers: own, isTemporary } = refusal;
  const message = toClientText(context, refusal.message);
  const body = hint === undefined ? message : `${message}\n${hintInHost(context.broker.host, hint)}`;
  const headers = continues ? [...own, ['refused', isTemporary ? 'temporary' : 'permanent'] as const] : own;
  writeError(context.writer, { code, message, body, receiptId, headers });
  if (continues) context.events.onContinued?.(message);
}

/** Replaces the broker's names of destinations in the text by the client's. */
export function toClientText(context: SessionContext, text: string): string {
  const { temporary, exchanges, deliveries, broker } = context;
  const subscribed = [...deliveries.all()].flatMap((subscription) => subscription.exchanges ?? []);
  return exchanges.toClientText(temporary.toClientText(withPlainNames(broker.host, text)), subscribed);
}

/** The RECEIPT of a request that sends messages says why its sender was or is blocked. */
export function writeReceipts(
  context: SessionContext,
  { command, destination, waitReason, hasReceipt }: PendingBrokerRequest,
  receipts: string[],
  key?: KeyResult,
): void {
  const { broker, temporary, writer } = context;
  const sends = command === 'SEND' || command === 'COMMIT';
  const reason = sends ? (waitReason ?? broker.sendStatusOf(destination)?.reason) : undefined;
  const throttled = reason === undefined ? null : `${temporary.toClientName(destination)} ${reason}`;
  if (key !== undefined && hasReceipt && command === 'SEND') writeKeyReceipt(writer, receipts.shift()!, key, throttled);
  for (const receipt of receipts) writer.receipt(receipt, throttled);
}
