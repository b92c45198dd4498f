// SENDs that are not messages, but ask the broker itself for something. A command that removes jobs of the scheduler is
// not among them: it is a message to a topic, which the master reads.
import { TOKEN_DESTINATION } from '@lockstep/core';
import {
  artemisManagementQueue,
  deadLettersDestination,
  deletionDestination,
  isChosenName,
  isOwnTemporary,
  parseStatisticsName,
  scheduleCommandTopic,
} from '@lockstep/kernel';

import { refuseRequestHeaders } from '../../headers/check-headers.ts';
import { readHeader } from '../../headers/header-rule.ts';
import { temporaryActionHeader } from '../../headers/temporary-headers.ts';
import { FrameError, missingHeader, unsupportedFeature } from '../frame-error.ts';
import { requestDeadLetters } from '../monitoring/dead-letter-request.ts';
import { requestDeletion } from '../monitoring/deletion-request.ts';
import { requestStatistics } from '../monitoring/statistics-request.ts';
import { readChosenName, toSendDestination } from '../names/destination.ts';
import { asksToBrowse, browseJobs } from '../schedules/schedule-browsing.ts';
import { refuseScheduleCommand } from '../schedules/schedule-command.ts';
import { resolveOwnReplyTo } from './reply-to.ts';
import { resolveSendDestinations } from './send-target.ts';

import type { Frame } from '../../codec/index.ts';
import type { SessionContext } from '../session-context.ts';
import type { SubscribeHandler } from '../subscribe/subscribe-handler.ts';

/** The parts of a session that requests use. */
export interface RequestParts {
  readonly context: SessionContext;
  readonly subscribing: SubscribeHandler;
}

export interface BrokerRequest {
  /**
   * The form of the destination that `isAddress` gets. `written`: as in the frame, for an address that is not a valid
   * name. `canonical`: resolved, for an address that is a queue with several spellings.
   */
  readonly form: 'written' | 'canonical';
  isAddress(destination: string, parts: RequestParts): boolean;
  /** False if the frame for the address is an ordinary message. */
  isRequested(frame: Frame): boolean;
  carryOut(frame: Frame, written: string, parts: RequestParts): FrameError | null;
}

const brokerRequests: readonly BrokerRequest[] = [
  {
    form: 'written',
    isAddress: (destination) => destination === TOKEN_DESTINATION,
    isRequested: () => true,
    carryOut: renewToken,
  },
  {
    form: 'written',
    isAddress: (destination, { context }) =>
      context.services.statistics !== undefined &&
      context.restricted === null &&
      parseStatisticsName(destination) !== null,
    isRequested: (frame) => Boolean(frame.header('reply-to')),
    carryOut: askForStatistics,
  },
  {
    form: 'canonical',
    isAddress: (destination) => destination === scheduleCommandTopic,
    isRequested: asksToBrowse,
    carryOut: askForJobs,
  },
  {
    form: 'written',
    isAddress: (destination, { context }) =>
      destination === deletionDestination && context.services.management !== undefined,
    isRequested: () => true,
    carryOut: (frame, _written, { context }) => requestDeletion(frame, context, context.services.management!()),
  },
  {
    form: 'written',
    isAddress: (destination, { context }) =>
      destination === deadLettersDestination && context.services.management !== undefined,
    isRequested: () => true,
    carryOut: (frame, _written, { context }) => requestDeadLetters(frame, context, context.services.management!()),
  },
  {
    form: 'canonical',
    isAddress: (destination) => destination === artemisManagementQueue,
    isRequested: (frame) => Boolean(frame.header('_AMQ_ResourceName')),
    carryOut: refuseManagement,
  },
  {
    form: 'written',
    isAddress: (destination) => isChosenName(destination.trim()),
    isRequested: (frame) => isChange(readHeader(frame, temporaryActionHeader)),
    carryOut: changeTemporary,
  },
];

/** Returns the request that has this destination as its address; null: it is an ordinary destination. */
export function findBrokerRequest(
  form: BrokerRequest['form'],
  destination: string,
  parts: RequestParts,
): BrokerRequest | null {
  for (const request of brokerRequests)
    if (request.form === form && request.isAddress(destination, parts)) return request;
  return null;
}

/** Also true for an invalid value, which `changeTemporary` refuses. */
function isChange(action: string | null | FrameError): boolean {
  return action !== null && action !== 'check' && action !== 'optional';
}

/** Claims or deletes a named temporary destination. */
function changeTemporary(frame: Frame, written: string, { context }: RequestParts): FrameError | null {
  const action = readHeader(frame, temporaryActionHeader);
  if (action instanceof FrameError) return action;
  const chosen = readChosenName(written, context);
  if (chosen instanceof FrameError) return chosen;
  const refusal = context.named.refuseUse('SEND', chosen) ?? refuseRequestHeaders(frame, chosen);
  if (refusal !== null) return refusal;
  if (frame.header('transaction') !== undefined)
    return unsupportedFeature('SEND', `lockstep-temporary:${action} in a transaction`, 'Send it outside transactions.');
  return action === 'claim' ? context.named.claim(frame, chosen) : context.named.delete(frame, chosen);
}

/** The body is the connection's new token. The RECEIPT follows when the token has been checked. */
function renewToken(frame: Frame, written: string, { context }: RequestParts): FrameError | null {
  const refusal = refuseRequestHeaders(frame, written);
  if (refusal !== null) return refusal;
  const { access, unanswered, events, limits } = context;
  const refuse = (why: string): FrameError =>
    new FrameError({ code: 'invalid-frame', message: `SEND ${TOKEN_DESTINATION}: ${why}` });
  if (access.token === undefined) return refuse('this connection has not logged in with a token');
  if (frame.bodyLength > limits.headerBytes) return refuse('the body is too long for a token');
  context.expedite();
  const request = unanswered.add('SEND', TOKEN_DESTINATION, frame.header('receipt'), frame.bodyLength);
  const token = Buffer.from(frame.body).toString().trim();
  void access.token
    .renew(token)
    .then((reason) => events.onCompleted?.(request, reason === null ? null : { code: 'login-refused', reason }));
  return null;
}

/** As with ActiveMQ's statistics plugin, the destination names the subject, and the answers go to `reply-to`. */
function askForStatistics(frame: Frame, written: string, parts: RequestParts): FrameError | null {
  const refusal = refuseRequestHeaders(frame, written);
  if (refusal !== null) return refusal;
  const replyTo = resolveReplyDestination(frame, parts);
  if (replyTo instanceof FrameError) return replyTo;
  const format = parts.subscribing.wantsJson(replyTo) ? 'json' : 'xml';
  return requestStatistics(frame, parseStatisticsName(written)!, { replyTo, format }, parts.context);
}

function askForJobs(frame: Frame, _written: string, parts: RequestParts): FrameError | null {
  const { context } = parts;
  const { management } = context.services;
  const refusal = refuseScheduleCommand(frame, scheduleCommandTopic, context);
  if (refusal !== null) return refusal;
  if (!frame.header('reply-to')) return missingHeader('SEND', 'reply-to', frame.version);
  if (management === undefined) return unsupportedFeature('SEND', 'AMQ_SCHEDULER_ACTION:BROWSE');
  const replyTo = resolveReplyDestination(frame, parts);
  return replyTo instanceof FrameError ? replyTo : browseJobs(frame, replyTo, context, management());
}

function resolveReplyDestination(frame: Frame, parts: RequestParts): string | FrameError {
  const written = frame.header('reply-to')!.trim();
  if (isOwnTemporary(written)) return resolveOwnReplyTo(written, parts);
  const destinations = resolveSendDestinations(frame, written, parts.context);
  return destinations instanceof FrameError ? destinations : toSendDestination(destinations);
}

/**
 * Lockstep does not answer Artemis' management requests. It refuses them, because a request that is stored as a message
 * would leave its client waiting for an answer.
 */
function refuseManagement(): FrameError {
  return unsupportedFeature(
    'SEND',
    "a request to Artemis' management address",
    'Use the admin API or the command line.',
  );
}
