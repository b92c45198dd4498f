import { isComposite } from '@lockstep/core';
import type { Declaration } from '@lockstep/core';
import { hasBareName, isCount, isDurableQueue, isNamedQueue } from '@lockstep/kernel';
import { toPlainFields } from './export-hosts.ts';

export type ExportedStream = Declaration<'stream'>;

export function streamLine({ queue, ageMs, bytesMax, isByPolicy, hasTopicLimits }: ExportedStream): string {
  return JSON.stringify(toPlainFields({ lockstep: 'stream', queue, ageMs, bytesMax, isByPolicy, hasTopicLimits }));
}

/** Null: the fields are invalid. A stream of topics has its binding in a line of its own. */
export function parseStream({
  queue,
  ageMs,
  bytesMax,
  isByPolicy,
  hasTopicLimits,
}: Readonly<Record<string, unknown>>): ExportedStream | null {
  if (typeof queue !== 'string' || !(isNamedQueue(queue) || isDurableQueue(queue)) || !hasBareName(queue)) return null;
  if (isComposite(queue) || !isCount(ageMs) || !isCount(bytesMax) || typeof isByPolicy !== 'boolean') return null;
  return {
    kind: 'stream',
    queue,
    ageMs,
    bytesMax,
    isByPolicy,
    topic: '',
    ...(hasTopicLimits === true && { hasTopicLimits }),
  };
}
