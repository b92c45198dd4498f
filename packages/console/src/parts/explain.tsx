import type { JSX } from 'preact';

import type { Explanation } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { Loaded } from './loaded.tsx';
import { Sentence } from './sentence.tsx';

type Reason = Explanation['reasons'][number];

interface ExplainProps {
  readonly subject: string;
  /** Whether consumers have taken messages of this queue in the last seconds. */
  readonly isConsumed?: boolean;
}

/** Shows the reasons that `lockstep explain` gives for the state of messages. */
export function Explain({ subject, isConsumed = false }: ExplainProps): JSX.Element {
  const resource = useResource<Explanation>(`api/v1/explain?subject=${encodeURIComponent(subject)}`);
  return (
    <Loaded resource={resource} what="the explanation">
      {(value) => (
        <section class="explain" aria-label="Why messages move or wait">
          <ul>
            {(isConsumed ? steadied(value.reasons) : value.reasons).map((reason, i) => (
              <li key={`${reason.code} ${i}`} class={isMomentary(reason) || calm.has(reason.code) ? 'calm' : ''}>
                <Sentence text={reason.text} />
              </li>
            ))}
          </ul>
          {!value.confirmed && <p class="quiet">According to node {value.by}; the master has not confirmed this.</p>}
        </section>
      )}
    </Loaded>
  );
}

/** Codes of reasons that require no action. A queue that works goes through the first ones many times a second. */
const momentary: ReadonlySet<string> = new Set(['moving', 'empty', 'settling']);
const calm: ReadonlySet<string> = new Set(['held', 'collects', 'stored', 'consumer-joining']);

function isMomentary({ code, isNormal }: Reason): boolean {
  return momentary.has(code) || isNormal === true;
}

/** Replaces the changing reasons of a queue that works by one that stays. */
function steadied(reasons: readonly Reason[]): readonly Reason[] {
  const others = reasons.filter((reason) => !isMomentary(reason));
  if (others.length === reasons.length) return reasons;
  return [...others, { code: 'moving', text: 'consumers are taking the messages of this queue' }];
}
