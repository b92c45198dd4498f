import type { ComponentChildren, JSX } from 'preact';

import type { ResourceState } from '../api/polled-resource.ts';
import { listText, timeText } from '../format.ts';
import { Sentence } from './sentence.tsx';

interface LoadedProps<T> {
  readonly resource: ResourceState<T>;
  /** Such as `the queues`. */
  readonly what: string;
  readonly children: (value: T) => ComponentChildren;
}

/**
 * Shows data of the API with its state: loading, failed, outdated or incomplete. Every page uses this component, so
 * that no page makes a statement about data that it has not received.
 */
export function Loaded<T>({ resource, what, children }: LoadedProps<T>): JSX.Element {
  const { value, error, isLate, atMs, missing } = resource;
  const problem = error?.message ?? (isLate ? 'this node has not answered yet' : null);
  if (value === null && error === null) return <p class="none">Loading {what}…</p>;
  return (
    <div class={value !== null && problem !== null ? 'outdated' : undefined}>
      {problem !== null && (
        <p class="warn">
          {value === null
            ? `Could not load ${what}. `
            : `Outdated: this shows ${what} at ${timeText(atMs).slice(11)}. `}
          <Sentence text={problem} />
        </p>
      )}
      {missing.length > 0 && (
        <p class="warn">
          Incomplete: {missing.length === 1 ? 'node' : 'nodes'} {listText(missing)} did not answer.
        </p>
      )}
      {value !== null && children(value)}
    </div>
  );
}
