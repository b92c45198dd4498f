import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import type { ChangeResult } from '@lockstep/admin/types';

import { ApiError, ask } from '../../api/ask.ts';
import { refreshAll } from '../../api/polled-resource.ts';
import { refreshSession } from '../../console-session.ts';
import { listText } from '../../format.ts';
import { ActionDialog, showDialog } from '../../parts/dialog.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { EffectDetails } from './effect-details.tsx';

export interface ChangeOptions {
  readonly title: string;
  /** Label of the button that makes the change. */
  readonly action: string;
  readonly isDangerous?: boolean;
  /** The revision that the user sees. */
  readonly revision: number;
  /** Named form controls. Without them, the effect is shown at once. */
  readonly fields?: ComponentChildren;
  /** Default: the route for one entry. */
  readonly path?: string;
  readonly bodyOf: (fields: FormData) => object | Promise<object>;
}

/** The answer to a change that is based on an old revision. */
interface Conflict {
  readonly revision: number;
  readonly differences: ChangeResult['differences'];
}

/** Opens a dialog that shows the effect of a change of the settings, and then makes the change. */
export function openChange(options: ChangeOptions): void {
  showDialog(<ChangeDialog key={options.title} {...options} />);
}

function ChangeDialog(options: ChangeOptions): JSX.Element {
  const { title, action, isDangerous = false, fields, path = 'api/v1/settings/entries', bodyOf } = options;
  const [review, setReview] = useState<{ readonly body: string; readonly result: ChangeResult } | null>(null);
  const [conflict, setConflict] = useState<Conflict | null>(null);
  const baseRevision = useRef(options.revision);
  const inside = useRef<HTMLDivElement>(null);
  useEffect(() => void (fields === undefined && inside.current?.closest('form')?.requestSubmit()), [fields]);
  useEffect(() => {
    // The buttons are below the review.
    if (review !== null) inside.current?.closest('form')?.scrollIntoView({ block: 'end' });
  }, [review]);

  /** Returns null after a conflict. The user's change is then based on the newer revision, and needs a new review. */
  const send = async (body: object, dryRun: boolean): Promise<ChangeResult | null> => {
    try {
      return (await ask<ChangeResult>('POST', path, { ...body, baseRevision: baseRevision.current, dryRun })).value;
    } catch (error) {
      const answer = error instanceof ApiError ? (error.answer as Partial<Conflict> | null) : null;
      if (answer?.revision === undefined || answer.differences === undefined) throw error;
      const { revision, differences } = answer;
      baseRevision.current = revision;
      setConflict((earlier) => ({ revision, differences: [...(earlier?.differences ?? []), ...differences] }));
      refreshAll();
      return null;
    }
  };
  const carryOut = async (form: FormData): Promise<string | null> => {
    const body = await bodyOf(form);
    const made =
      review?.body === JSON.stringify(body) ? await send({ ...body, allowOpen: form.has('allowOpen') }, false) : null;
    if (made !== null) {
      void refreshSession();
      return describeResult(made);
    }
    setReview(null);
    let result: ChangeResult | null = null;
    while (result === null) result = await send({ ...body, allowOpen: true }, true);
    setReview({ body: JSON.stringify(body), result });
    return null;
  };
  return (
    <ActionDialog
      title={title}
      action={review === null ? 'Show the effect' : action}
      isDangerous={review !== null && (isDangerous || review.result.effect.destroyed > 0)}
      carryOut={carryOut}
      fields={
        <div ref={inside} onInput={() => setReview(null)}>
          {fields}
          <div aria-live="polite">
            {conflict !== null && <ConflictNote {...conflict} />}
            {review !== null && <Review {...review.result} />}
          </div>
          {review?.result.needsAllowOpen === true && (
            <label class="check" onInput={(event) => event.stopPropagation()}>
              <input name="allowOpen" type="checkbox" required /> I know that this can open the broker
            </label>
          )}
        </div>
      }
    />
  );
}

function describeResult({ changed, revision, pending, overrides }: ChangeResult): string {
  if (!changed) return 'Nothing was changed.';
  const late = pending.length === 0 ? '' : `, but not yet at ${listText(pending)}`;
  const overridden =
    overrides.length === 0 ? '' : ` A local file overrides it at ${listText(overrides.map(({ node }) => node))}.`;
  return `Revision ${revision} is in force${late}.${overridden}`;
}

function ConflictNote({ revision, differences }: Conflict): JSX.Element {
  return (
    <div class="conflict">
      <p>
        <b>The settings have changed in the meantime</b>, to revision {revision}. Your change is not saved yet: check it
        against these changes.
      </p>
      <Differences differences={differences} />
    </div>
  );
}

function Review({ differences, effect, warnings }: ChangeResult): JSX.Element {
  return (
    <div class="review">
      <p class={effect.clients + effect.access.count + effect.destroyed + effect.deadLettered > 0 ? 'warn' : undefined}>
        <b>{differences.length === 0 ? 'This changes nothing.' : `${effect.text}.`}</b>
      </p>
      <Differences differences={differences} />
      <EffectDetails {...effect} />
      {warnings.map((warning) => (
        <p key={warning} class="warn">
          <Sentence text={warning} />
        </p>
      ))}
    </div>
  );
}

const nouns: Readonly<Record<string, string>> = {
  users: 'user',
  permissions: 'permission',
  destinations: 'policy',
  exchanges: 'exchange',
  links: 'link',
  virtualHosts: 'virtual host',
};
const verbs = { added: 'Adds', removed: 'Removes', changed: 'Changes' } as const;

function Differences({ differences }: Pick<Conflict, 'differences'>): JSX.Element {
  return (
    <ul class="differences">
      {differences.map(({ change, section, name, details }, i) => (
        <li key={i}>
          {verbs[change]} {name !== null && `${nouns[section] ?? section} `}
          <code>{name ?? section}</code>
          {details !== '' && `: ${details}`}
        </li>
      ))}
    </ul>
  );
}
