import type { ComponentChildren, JSX } from 'preact';

import type { ChangeResult } from '@lockstep/admin/types';

import { numberText } from '../../format.ts';
import { Sentence } from '../../parts/sentence.tsx';

interface GroupProps {
  readonly title: string;
  readonly tone?: 'bad' | 'warn';
  /** The number of lines, listed or not. */
  readonly count: number;
  readonly children: readonly ComponentChildren[];
}

/** One kind of lines of a review, under its heading; nothing if there are none. */
export function ReviewGroup({ title, tone, count, children }: GroupProps): JSX.Element | null {
  if (count === 0) return null;
  return (
    <>
      <h3 class={tone}>{title}</h3>
      <ul>
        {children.map((line, i) => (
          <li key={i}>{line}</li>
        ))}
        {count > children.length && <li>And {numberText(count - children.length)} more.</li>}
      </ul>
    </>
  );
}

/** The messages that a change removes, its side effects, and the clients that it concerns. */
export function Harm({ losses, sideEffects, access }: ChangeResult['effect']): JSX.Element {
  return (
    <>
      <ReviewGroup title="Queues that lose messages" tone="bad" count={losses.count}>
        {losses.items.map(({ text }) => `${text}.`)}
      </ReviewGroup>
      <ReviewGroup title="Side effects" tone="warn" count={sideEffects.count}>
        {sideEffects.items.map(({ text }) => (
          <Sentence key={text} text={text} />
        ))}
      </ReviewGroup>
      <ReviewGroup title="Clients and links" tone="warn" count={access.count}>
        {access.items.map(({ text }) => (
          <Sentence key={text} text={text} />
        ))}
      </ReviewGroup>
    </>
  );
}

/** The queues whose policy changes, with the old and new values. */
export function PolicyChangeList({ policies }: ChangeResult['effect']): JSX.Element {
  return (
    <ReviewGroup title="Policies in force" count={policies.count}>
      {policies.items.map(({ text, keys }) => (
        <div key={text}>
          {text}
          <ul>
            {keys.map((one) => (
              <li key={one.key} class={one.isNotInherited ? 'warn' : undefined}>
                {one.text}
              </li>
            ))}
          </ul>
        </div>
      ))}
    </ReviewGroup>
  );
}
