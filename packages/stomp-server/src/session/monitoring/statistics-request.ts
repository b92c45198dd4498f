import { hasWildcard, spaceUsage } from '@lockstep/core';
import type { Plan, StatisticsSource } from '@lockstep/core';
import {
  bareName,
  bareNameBytesMax,
  hasBareName,
  hostOf,
  plainName,
  quoteForError,
  statisticsEndMarker,
} from '@lockstep/kernel';
import { FrameError, unsupportedFeature } from '../frame-error.ts';
import { planReplies } from './service-requests.ts';
import { brokerEntries, destinationEntries, mapMessage } from './statistics-message.ts';
import type { StatisticsName } from '@lockstep/kernel';
import type { Frame } from '../../codec/index.ts';
import type { SessionContext } from '../session-context.ts';
import type { MapEntry, MapFormat } from './statistics-message.ts';

/** The limit for the replies to one request, which are all sent in one turn of the event loop. */
const repliesMax = 1000;
const RESET_HEADER = 'ActiveMQ.Statistics.Broker.Reset';

/**
 * Answers a request of ActiveMQ's statistics plugin. The replies are messages of the session, and need its user's
 * permissions. `replyTo`: a canonical name.
 */
export function requestStatistics(
  frame: Frame,
  name: StatisticsName,
  { replyTo, format }: { readonly replyTo: string; readonly format: MapFormat },
  context: SessionContext,
): FrameError | null {
  const refusal = refuseRequest(frame, name) ?? context.check('SEND', planRequest(name, replyTo));
  if (refusal !== null) return refusal;
  const correlationId = frame.header('correlation-id');
  const hasEndMarker = name.hasEndMarker || frame.header(statisticsEndMarker) !== undefined;
  const { requests, services } = context;
  return requests.add(frame, name.request, correlationId?.length ?? 0, async () => {
    const replies = await collect({ ...name, hasEndMarker }, services.statistics!(), context);
    if (replies === null)
      return { code: 'too-large', reason: `more than ${repliesMax} destinations match: use a narrower pattern` };
    void requests.sendReplies(
      replyTo,
      replies.map((entries) => mapMessage(entries, format, correlationId)),
    );
    return null;
  });
}

/** Null: there are too many replies. */
async function collect(
  { subject, destination, hasEndMarker }: StatisticsName,
  source: StatisticsSource,
  context: SessionContext,
): Promise<(readonly MapEntry[])[] | null> {
  const { broker } = context;
  const id = context.services.self.broker;
  const isVisible = (name: string): boolean => hostOf(name) === broker.host && context.permits('see', plainName(name));
  if (subject === 'broker') {
    const total = await source.total(isVisible, broker.host);
    return [brokerEntries(id, total, context.permits('see', null) ? source.store() : spaceUsage())];
  }
  const found = await source.destinations(broker.toCanonical(destination), isVisible);
  if (found.length > repliesMax) return null;
  const replies = found.map((one) => destinationEntries(id, one, broker.policyOf(one.name).maxBytes));
  return hasEndMarker ? [...replies, []] : replies;
}

function planRequest({ request, subject, destination }: StatisticsName, replyTo: string): Plan {
  const isSingle = subject === 'destination' && !hasWildcard(destination);
  return [
    { action: 'write', destination: request, createsNothing: true },
    ...(isSingle ? [{ action: 'see', destination, role: 'statistics of' } as const] : []),
    ...planReplies(replyTo),
  ];
}

function refuseRequest(frame: Frame, { subject, destination }: StatisticsName): FrameError | null {
  if (subject === 'subscription')
    return unsupportedFeature('SEND', 'a request for the statistics of subscriptions', 'The admin API lists them.');
  if (subject === 'broker') {
    if (frame.header(RESET_HEADER) === undefined) return null;
    return unsupportedFeature('SEND', RESET_HEADER, 'The counts only grow: subtract those of an earlier reply.');
  }
  const isTooLong = Buffer.byteLength(bareName(destination)) > bareNameBytesMax;
  if (hasBareName(destination) && !destination.includes(',') && !isTooLong) return null;
  return new FrameError({
    code: 'invalid-destination',
    message: `SEND: statistics of ${quoteForError(destination)}: not one name or pattern`,
    hint: 'Send a request for each destination, or use a pattern such as orders.>.',
  });
}
