import {
  hasWildcard,
  isComposite,
  noConsumerAttributes,
  parseSelector,
  Selector,
  splitComposite,
} from '@lockstep/core';
import { isNamedQueue, isTopic, isVirtualTopicQueue } from '@lockstep/kernel';

import type { SubscribeRequest } from '../broker-port.ts';
import { readHeaders } from '../headers/header-rule.ts';
import type { HeaderSource } from '../headers/header-rule.ts';
import { readerHeaders, readStreamDeclaration, withStreamFilter } from '../headers/stream-headers.ts';
import { quoteForError } from './frame-error.ts';
import type { FrameError } from './frame-error.ts';

type ReaderRequest = Pick<SubscribeRequest, 'destination' | 'attributes' | 'options'>;

/** Adds what the headers for streams ask for, or returns why they do not fit the subscription. */
export function withStreamHeaders<Parsed extends ReaderRequest>(
  parsed: Parsed,
  source: HeaderSource,
  hasQueueName: boolean,
): Parsed | FrameError {
  const asked = readHeaders(source, readerHeaders);
  if ('message' in asked) return asked;
  const declared = readStreamDeclaration(source);
  if (declared !== null && 'message' in declared) return declared;
  const { destination, attributes, options } = parsed;
  const selector = withStreamFilter(attributes?.selector ?? '', asked);
  if (asked.filter !== '' && !(parseSelector(selector) instanceof Selector))
    return { message: 'SUBSCRIBE: x-stream-filter is too long', hint: 'Use fewer or shorter values.' };
  const filtered =
    asked.filter === '' ? parsed : { ...parsed, attributes: { ...(attributes ?? noConsumerAttributes), selector } };
  if (asked.start === null && declared === null) return filtered;
  const isOfTopics = splitComposite(destination).every(isTopic);
  const isDurable = (options?.durableName ?? null) !== null;
  const isOneQueue =
    isNamedQueue(destination) &&
    !isComposite(destination) &&
    (!hasWildcard(destination) || isVirtualTopicQueue(destination));
  const refuse = (problem: string, hint: string): FrameError => ({
    message: `SUBSCRIBE: ${declared === null ? 'x-stream-offset' : 'x-queue-type:stream'} ${problem}`,
    hint,
  });
  if (!isOfTopics && !isOneQueue)
    return refuse(
      `for ${quoteForError(destination)}`,
      'A reader reads one queue, /queue/NAME, or any number of topics.',
    );
  if (isDurable && !hasQueueName)
    return refuse(
      'for a durable subscription',
      'A reader keeps its own offset: leave out the headers for a durable subscription.',
    );
  if (options !== null && (options.browser || options.noLocal || options.declares !== undefined))
    return refuse('with browser, no-local, exclusive or auto-delete', 'Leave these headers out for a stream.');
  // A topic is a stream by its policy, so the declaration adds nothing to the offset.
  if (isOfTopics && !isDurable && asked.start === null)
    return refuse(
      'for a topic without x-queue-name',
      'Name the stream with x-queue-name, or read the topic with x-stream-offset.',
    );
  const plain = { browser: false, noLocal: false, retroactive: false, durableName: null };
  const reader = { ...filtered, options: { ...(options ?? plain), start: asked.start ?? 'next' } };
  return declared === null || (isOfTopics && !isDurable) ? reader : { ...reader, stream: declared };
}
