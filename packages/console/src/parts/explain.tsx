import type { JSX } from 'preact';

import type { Explanation } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { Loaded } from './loaded.tsx';
import { hasOwnBackticks, Sentence } from './sentence.tsx';

type Reason = Explanation['reasons'][number];

interface ExplainProps {
  readonly subject: string;
  /** For a message: its queue. Other queues can have a copy with the same id. */
  readonly queue?: string;
  /** Whether consumers have taken messages of this queue in the last seconds. */
  readonly isConsumed?: boolean;
}

/** Shows the reasons that `lockstep explain` gives for the state of messages. */
export function Explain({ subject, queue, isConsumed = false }: ExplainProps): JSX.Element {
  const query = new URLSearchParams({ subject, ...(queue !== undefined && { queue }) });
  const resource = useResource<Explanation>(`api/v1/explain?${query.toString()}`);
  return (
    <Loaded resource={resource} what="the explanation">
      {(value) => (
        <section class="explain" aria-label="Why messages move or wait">
          <ul>
            {(isConsumed ? steadied(value.reasons) : value.reasons).map((reason, i) => (
              <li key={`${reason.code} ${i}`} class={isCalm(reason, value.kind) ? 'calm' : ''}>
                <ReasonText subject={subject} reason={reason} />
              </li>
            ))}
          </ul>
          {!value.confirmed && <p class="quiet">According to node {value.by}; the master has not confirmed this.</p>}
        </section>
      )}
    </Loaded>
  );
}

function ReasonText({ subject, reason }: { readonly subject: string; readonly reason: Reason }): JSX.Element {
  const text = withoutError(reason);
  return <Sentence text={text} hasCode={hasOwnBackticks(text, { ...reason, subject, text: null, error: null })} />;
}

/**
 * Codes of reasons that require no action. A queue that works goes through the `momentary` codes many times a second.
 */
const momentary: ReadonlySet<string> = new Set(['moving', 'empty', 'settling']);
const calm: ReadonlySet<string> = new Set(['collects', 'stored', 'stream', 'consumer-joining', 'delayed', 'scheduled']);

function isMomentary({ code, isNormal }: Reason): boolean {
  return momentary.has(code) || isNormal === true;
}

/**
 * Whether a reason requires no action. For a single message, it is normal that a consumer holds it. For a queue, the
 * reason `held` is given only if the consumer may hang.
 */
function isCalm(reason: Reason, kind: Explanation['kind']): boolean {
  return isMomentary(reason) || calm.has(reason.code) || (reason.code === 'held' && kind === 'message');
}

/**
 * Returns the reason's text without its last sentence, if that sentence quotes a consumer's error. The message's dialog
 * shows the error as plain text.
 */
function withoutError({ text, error }: Reason): string {
  return typeof error === 'string' ? text.slice(0, text.lastIndexOf('. ', text.length - error.length - 1)) : text;
}

/**
 * While consumers take a queue's messages, its `momentary` reasons change many times a second. Replaces them by one
 * fixed reason, so that the page does not flicker.
 */
function steadied(reasons: readonly Reason[]): readonly Reason[] {
  const others = reasons.filter((reason) => !isMomentary(reason));
  if (others.length === reasons.length) return reasons;
  return [...others, { code: 'moving', text: 'consumers are taking the messages of this queue' }];
}
