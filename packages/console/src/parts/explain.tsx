import type { JSX } from 'preact';

import type { Explanation } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { Loaded } from './loaded.tsx';
import { Sentence } from './sentence.tsx';

/** Shows the reasons that `lockstep explain` gives for the state of messages. */
export function Explain({ subject }: { readonly subject: string }): JSX.Element {
  const resource = useResource<Explanation>(`api/v1/explain?subject=${encodeURIComponent(subject)}`);
  return (
    <Loaded resource={resource} what="the explanation">
      {(value) => (
        <section class="explain" aria-label="Why messages move or wait">
          <ul>
            {value.reasons.map(({ code, text }, i) => (
              <li key={`${code} ${i}`} class={calm.has(code) ? 'calm' : ''}>
                <Sentence text={text} />
              </li>
            ))}
          </ul>
          {!value.confirmed && <p class="quiet">According to node {value.by}; the master has not confirmed this.</p>}
        </section>
      )}
    </Loaded>
  );
}

/** Codes of reasons that require no action. */
const calm: ReadonlySet<string> = new Set(['moving', 'empty', 'settling', 'held']);
