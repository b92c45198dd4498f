import { noConsumerAttributes, parseSelector, Selector, splitComposite } from '@lockstep/core';
import type { SubscribeRequest } from '@lockstep/core';
import { isTopic } from '@lockstep/kernel';

import { readHeaders } from '../../headers/header-rule.ts';
import type { HeaderSource } from '../../headers/header-rule.ts';
import { readerHeaders, readStreamDeclaration, withStreamFilter } from '../../headers/stream-headers.ts';
import { FrameError } from '../frame-error.ts';

type ReaderRequest = Pick<SubscribeRequest, 'destination' | 'attributes' | 'options'>;

/** Adds what the headers for streams ask for, or returns why their values are invalid. */
export function withStreamHeaders<Parsed extends ReaderRequest>(
  parsed: Parsed,
  source: HeaderSource,
): Parsed | FrameError {
  const asked = readHeaders(source, readerHeaders);
  if (asked instanceof FrameError) return asked;
  const declared = readStreamDeclaration(source);
  if (declared instanceof FrameError) return declared;
  const { destination, attributes, options } = parsed;
  const selector = withStreamFilter(attributes?.selector ?? '', asked);
  if (asked.filter !== '' && !(parseSelector(selector) instanceof Selector))
    return new FrameError({
      code: 'invalid-frame',
      message: 'SUBSCRIBE: x-stream-filter is too long',
      hint: 'Use fewer or shorter values.',
    });
  const filtered =
    asked.filter === '' ? parsed : { ...parsed, attributes: { ...(attributes ?? noConsumerAttributes), selector } };
  if (asked.start === null && declared === null) return filtered;
  // Only a policy can make a topic retain messages, so `x-queue-type:stream` declares nothing for a topic. Only
  // `x-stream-offset` makes the topic's subscriber a reader.
  const isOfTopics = splitComposite(destination).every(isTopic) && (options?.durableName ?? null) === null;
  if (isOfTopics && asked.start === null) return filtered;
  const plain = { browser: false, noLocal: false, retroactive: false, durableName: null };
  const given = asked.start ?? (options?.retroactive === true ? 'first' : 'next');
  const start = typeof given === 'object' && asked.origin !== '' ? { ...given, origin: asked.origin } : given;
  const reader = { ...filtered, options: { ...(options ?? plain), start } };
  return declared === null || isOfTopics ? reader : { ...reader, stream: declared };
}
