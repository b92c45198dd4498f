// The key of a SEND, and the permissions for keys and handles (ADR 0057).
import { isComposite, noAttributes, withMessageKey } from '@lockstep/core';
import type { KeyResult, MessageKey, NewMessage, Plan, SendPlan } from '@lockstep/core';
import { isNamedQueue } from '@lockstep/kernel';

import type { Frame, FrameWriter } from '../../codec/index.ts';
import { readHeader } from '../../headers/header-rule.ts';
import { jobQueueHeader, keyHeaders } from '../../headers/key-headers.ts';
import type { KeyHeaders } from '../../headers/key-headers.ts';
import { FrameError } from '../frame-error.ts';
import { resolveDestinations } from '../names/destination.ts';
import { unresolvedTemporaryNames } from '../names/temporary-destinations.ts';
import type { SessionContext } from '../session-context.ts';

const KEY = 'lockstep-key';
const ACTION = 'lockstep-key-action';
const keyInitial = KEY.charCodeAt(0);
const handleInitial = jobQueueHeader.charCodeAt(0);
const NO_BYTES = new Uint8Array(0);

/** The last result of `planHandle` for a single queue. It depends on nothing but the queue's name. */
let lastHandle: { readonly queue: string; readonly checks: Plan } = { queue: '', checks: [] };

const statesSuffix = '.job-states';
const statesOf = (queue: string): string => queue + statesSuffix;
export const namesJobStates = (destination: string): boolean => destination.endsWith(statesSuffix);
const refuse = (problem: string, hint: string): FrameError =>
  new FrameError({ code: 'invalid-frame', message: `SEND: ${problem}`, hint });

/** A quick test that decodes nothing. False: the frame certainly has no header of a key or a handle. */
export function mayHaveKey({ head: { bytes, base, lines } }: Frame): boolean {
  for (let i = 0; i < lines.length; i += 3) {
    const initial = bytes[base + lines[i]!];
    if (initial === keyInitial || initial === handleInitial) return true;
  }
  return false;
}

function actionOf(frame: Frame): KeyHeaders['action'] | undefined {
  return keyHeaders.action.type.parse(frame.header(ACTION) ?? '');
}

/**
 * Whether the frame only asks for a key or removes the message with that key. Such a frame adds no message, so it does
 * not wait for a full queue.
 */
export function asksOrRemoves(frame: Frame): boolean {
  return frame.command === 'SEND' && (actionOf(frame) === 'ask' || actionOf(frame) === 'remove');
}

/**
 * Called if the user lacks a permission of `plan`. The actions `ask` and `remove` need less than a message: they create
 * no queue, and the permission to read suffices for `ask`. Returns such a lesser plan, valid for this frame alone;
 * null: the user may not do that either.
 */
export function planKeyRequest(frame: Frame, plan: SendPlan, context: SessionContext): SendPlan | null {
  if (!asksOrRemoves(frame)) return null;
  const asWriter: Plan = plan.checks.map((check) => ({ ...check, createsNothing: true }));
  const asReader: Plan = [{ action: 'read', destination: plan.destination, createsNothing: true }];
  const choices = actionOf(frame) === 'ask' ? [asWriter, asReader] : [asWriter];
  const checks = choices.find((one) => context.check('SEND', one) === null);
  return checks === undefined ? null : { ...plan, checks };
}

/** Each job with a handle has a key, and `readHeaders` takes several times as long to fill an object. */
function readKeyHeaders(frame: Frame): KeyHeaders | FrameError {
  const name = readHeader(frame, keyHeaders.name);
  if (name instanceof FrameError) return name;
  const action = readHeader(frame, keyHeaders.action);
  if (action instanceof FrameError) return action;
  const alias = readHeader(frame, keyHeaders.alias);
  return alias instanceof FrameError ? alias : { name, action, alias };
}

/** Null: the frame has no key. `HeaderMatrix` checks the kind of the destination. */
export function readKey(frame: Frame, destination: string): KeyHeaders | FrameError | null {
  const key = readKeyHeaders(frame);
  if (key instanceof FrameError) return key;
  if (key.name === '') {
    const isMeant = key.action !== null || key.alias !== '' || frame.header(KEY) === '';
    return isMeant ? refuse(`${KEY} is missing or empty`, 'Write the key of the message.') : null;
  }
  if (isComposite(destination)) return refuse(`${KEY} for several destinations`, 'A key belongs to one queue.');
  if (key.action === 'ask' && frame.header('transaction') !== undefined)
    return refuse(`${ACTION}:ask in a transaction`, 'Ask outside the transaction.');
  return key;
}

/** The checks of the plan that a key or a handle needs, besides those for the frame's destination. */
export function planKey(frame: Frame, destination: string, key: KeyHeaders | null, context: SessionContext): Plan {
  const named = frame.header(jobQueueHeader, destination);
  let ofHandle = planHandle(named, context);
  // If the queue has a stream of job states, an alias can become a handle: a later producer with the same key gets the
  // alias in its RECEIPT, and follows the states under that id. So an alias needs the permission for a handle.
  if (key !== null && key.alias !== '' && named !== destination && context.broker.isStream(statesOf(destination)))
    ofHandle = [...ofHandle, ...planHandle(destination, context)];
  if (key?.action !== 'replace' && key?.action !== 'remove') return ofHandle;
  return [...ofHandle, { action: 'read', destination, createsNothing: true, role: `${ACTION}:${key.action}` }];
}

/**
 * A job with a *handle* is one of the client's `submit`, whose states the producer can follow. The worker writes these
 * states to `QUEUE.job-states`, under an id that the sender chooses. So the sender must itself have the permission to
 * write there.
 */
function planHandle(queue: string | undefined, { exchanges }: SessionContext): Plan {
  if (queue === lastHandle.queue) return lastHandle.checks;
  if (queue === undefined || !isNamedQueue(queue)) return [];
  const states = resolveDestinations('SEND', statesOf(queue), { temporary: unresolvedTemporaryNames, exchanges });
  // The name of the states' queue is invalid, so no worker can write there either.
  if (states instanceof FrameError) return [];
  const role = 'job-handle';
  const checks: Plan = states.map((destination) => ({ action: 'write', destination, createsNothing: true, role }));
  // A list can name an exchange, whose topic depends on the settings of the session's virtual host.
  if (!isComposite(queue)) lastHandle = { queue, checks };
  return checks;
}

/** Returns the message with the key. Of a removal, only the duplicate id goes into the log. */
export function withKey(message: NewMessage, { action, name, alias }: MessageKey): NewMessage | FrameError {
  const attributes = message.attributes ?? noAttributes;
  if (action !== 'remove') {
    const { envelope, headerBlock, body } = message;
    const key = { action, name, alias: alias === name ? '' : alias };
    return { envelope, headerBlock, body, attributes: withMessageKey(attributes, key) };
  }
  if (attributes.schedule !== null)
    return refuse(`${ACTION}:remove with a delay or a schedule`, 'Send the removal when it is due.');
  const removal = { ...noAttributes, duplicateId: attributes.duplicateId, key: { action, name, alias: '' } };
  return { envelope: message.envelope, headerBlock: NO_BYTES, body: NO_BYTES, attributes: removal };
}

/** `throttled`: see `FrameWriter.receipt`. */
export function writeKeyReceipt(
  writer: FrameWriter,
  receipt: string,
  result: KeyResult,
  throttled: string | null,
): void {
  writer.begin('RECEIPT');
  writer.header('receipt-id', receipt);
  writer.header('lockstep-key-result', result.outcome);
  if (result.alias) writer.header('lockstep-key-alias', result.alias);
  if (throttled !== null) writer.header('throttled', throttled);
  writer.end();
}
