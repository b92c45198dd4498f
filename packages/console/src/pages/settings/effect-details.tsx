import type { JSX } from 'preact';

import type { ChangeResult } from '@lockstep/admin/types';

import { numberText } from '../../format.ts';
import { Sentence } from '../../parts/sentence.tsx';

/** The messages that a change removes, the clients that it concerns, and the queues with their old and new values. */
export function EffectDetails({ losses, access, policies }: ChangeResult['effect']): JSX.Element {
  return (
    <ul class="differences effect">
      {losses.items.map(({ queue, key, text }) => (
        <li key={`${key} ${queue}`} class="warn">
          {text}.
        </li>
      ))}
      <Unlisted list={losses} what="losses" />
      {access.items.map(({ text }) => (
        <li key={text} class="warn">
          <Sentence text={text} />
        </li>
      ))}
      <Unlisted list={access} what="effects on clients" />
      {policies.items.map(({ text, keys }) => (
        <li key={text}>
          Policy of {text}
          <ul>
            {keys.map((one) => (
              <li key={one.key} class={one.isNotInherited ? 'warn' : undefined}>
                {one.text}
              </li>
            ))}
          </ul>
        </li>
      ))}
      <Unlisted list={policies} what="changes of policies" />
    </ul>
  );
}

function Unlisted(props: {
  readonly list: { readonly items: readonly unknown[]; readonly count: number };
  readonly what: string;
}): JSX.Element | null {
  const more = props.list.count - props.list.items.length;
  return more === 0 ? null : <li>{`And ${numberText(more)} more ${props.what}.`}</li>;
}
