// The names of destinations in entries of the settings. The broker compares them with canonical names, so an entry with
// another spelling matches nothing.
import { DestinationPattern } from '@lockstep/core';
import {
  allQueues,
  bareName,
  destinationName,
  isNamedDestination,
  isOfKind,
  isOwnTemporary,
  isTopicBacklog,
  kindOf,
  parseExchangeAddress,
  prefixOf,
  readName,
  splitNames,
  topicNamed,
} from '@lockstep/kernel';
import type { ExchangeNames } from '@lockstep/kernel';

/** Returns the patterns that a frame would mean by the text. An exchange without a key stands for all its topics. */
export function readPatterns(written: string, exchanges: ExchangeNames): readonly string[] {
  // A text that begins with a wildcard, or with a damaged prefix such as `queue/`, stays as it is. A frame would read
  // it as the bare name of a queue, which is not what the writer means.
  if (/^\s*(?:[*>#]|[^/,\s][^/,]*\/)/.test(written)) return [written];
  const reading = { exchanges, isPattern: true };
  const patterns = splitNames(written, reading).map((part) => {
    const name = readName(part, reading);
    const isWhole = parseExchangeAddress(part)?.key === '' && isNamedDestination(name) && !name.endsWith('>');
    return !isWhole ? name : name.endsWith('/') ? `${name}>` : `${name}.>`;
  });
  return [...new Set(patterns)];
}

/** Returns why a pattern of that section matches nothing, with the right spelling; null: it can match. */
export function explainUnmatched(pattern: string, section: string, exchanges: ExchangeNames): string | null {
  if (pattern === '>') return null;
  const meant = readPatterns(pattern, exchanges);
  const advice = meant.map((one) => adviseKind(one, section)).find(Boolean);
  if (advice !== undefined) return `matches nothing: ${advice}`;
  if (meant[0] === pattern) return null;
  if (meant.length === 1) return `matches nothing: write ${meant[0]}`;
  return `matches nothing: write one entry for each of ${meant.join(' and ')}`;
}

function adviseKind(pattern: string, section: string): string | null {
  if (parseExchangeAddress(pattern) !== null)
    return 'use the topics of the exchange, for example /topic/chat.> for the exchange chat';
  if (kindOf(pattern) === null || DestinationPattern.parse(pattern) === undefined) {
    const guess = destinationName(/top/i.test(prefixOf(pattern)) ? 'topic' : 'queue', bareName(pattern) || 'NAME');
    return `write ${guess}; a name begins with ${prefixOf(allQueues)} or ${topicNamed('')}`;
  }
  if (isOwnTemporary(pattern)) {
    const all = destinationName(isOfKind('temp-queue', pattern) ? 'remote-temp-queue' : 'remote-temp-topic', '>');
    return `only its client knows a temporary destination by this name; ${all} matches all of them`;
  }
  if (section === 'destinations' && isTopicBacklog(pattern)) {
    const topic = topicNamed(isOfKind('retained', pattern) ? bareName(pattern) : 'NAME');
    return `durable subscriptions and retained messages have the policy of their topic: write ${topic}`;
  }
  return null;
}
