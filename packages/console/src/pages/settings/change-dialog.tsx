import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';

import type { ChangeResult } from '@lockstep/admin/types';

import { ApiError, ask } from '../../api/ask.ts';
import { refreshAll } from '../../api/polled-resource.ts';
import { refreshHosts, refreshSession } from '../../console-session.ts';
import { listText } from '../../format.ts';
import { ActionDialog, showDialog } from '../../parts/dialog.tsx';
import { acceptsGrowth, GrowingLoss, isOutdated } from '../../parts/growing-loss.tsx';
import { notify } from '../../parts/notices.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { Harm, PolicyChangeList, ReviewGroup } from './effect-details.tsx';

export interface ChangeOptions {
  readonly title: string;
  /** Label of the button that makes the change. */
  readonly action: string;
  readonly isDangerous?: boolean;
  /** The revision that the user sees. */
  readonly revision: number;
  /** Named form controls. */
  readonly fields?: ComponentChildren;
  /** Whether the change needs no input, so that its effect is shown at once. Default: it has no `fields`. */
  readonly isComplete?: boolean;
  /** Default: the route for one entry. */
  readonly path?: string;
  readonly bodyOf: (fields: FormData) => object | Promise<object>;
}

const entriesPath = 'api/v1/settings/entries';

/** The answer to a change that is based on an old revision. */
interface Conflict {
  readonly revision: number;
  readonly differences: ChangeResult['differences'];
}

/** Opens a dialog that shows the effect of a change of the settings, and then makes the change. */
export function openChange(options: ChangeOptions): void {
  showDialog(<ChangeDialog key={options.title} {...options} />);
}

/** Sends the requests of one dialog, and collects the changes that others have made since `seenRevision`. */
function useChangeRequests(path: string, seenRevision: number) {
  const [conflict, setConflict] = useState<Conflict | null>(null);
  const baseRevision = useRef(seenRevision);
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
  return { send, conflict };
}

function ChangeDialog(options: ChangeOptions): JSX.Element {
  const { title, action, isDangerous = false, fields, path = entriesPath, bodyOf } = options;
  const [review, setReview] = useState<{ readonly body: string; readonly result: ChangeResult } | null>(null);
  const { send, conflict } = useChangeRequests(path, options.revision);
  const [hasGrown, setGrown] = useState(false);
  /** The aliases of the default host that the user has chosen to add. */
  const aliases = useRef<readonly string[]>([]);
  const inside = useRef<HTMLDivElement>(null);
  /** The user has changed a field since the last preview began. */
  const isEdited = useRef(false);
  useEffect(() => {
    // A long review must be read from its beginning.
    if (review !== null) inside.current?.querySelector('[aria-live]')?.scrollIntoView({ block: 'start' });
  }, [review]);

  const readBody = async (form: FormData): Promise<object> => ({
    ...(await bodyOf(form)),
    ...(aliases.current.length > 0 && { aliases: aliases.current }),
  });
  const show = async (form: FormData): Promise<void> => {
    setReview(null);
    isEdited.current = false;
    const body = await readBody(form);
    const result = await send({ ...body, allowOpen: true }, true);
    if (result !== null && !isEdited.current) return setReview({ body: JSON.stringify(body), result });
    // The answer is for earlier values or an earlier revision.
    const present = inside.current?.closest('form');
    return present?.checkValidity() === true ? show(new FormData(present)) : undefined;
  };
  const noteEdit = (): void => {
    isEdited.current = true;
    setReview(null);
  };
  /** Returns null if the change needs a new review. */
  const change = async (form: FormData): Promise<ChangeResult | null> => {
    const body = await readBody(form);
    if (review?.body !== JSON.stringify(body)) return null;
    const consent = { allowOpen: form.has('allowOpen'), force: form.has('force') };
    const limit = acceptsGrowth(form) ? {} : { acceptedLoss: review.result.loss };
    return send({ ...body, ...consent, ...limit }, false).catch((error: unknown) => {
      if (!isOutdated(error)) throw error;
      setGrown(true);
      return null;
    });
  };
  const carryOut = async (form: FormData): Promise<string | null> => {
    const made = await change(form);
    if (made === null) await show(form);
    return made && reportChange(made, review!.result);
  };
  const keepAliases = (sent: readonly string[]): void => {
    aliases.current = [...aliases.current, ...sent];
    inside.current?.closest('form')?.requestSubmit();
  };
  return (
    <ActionDialog
      title={title}
      action={action}
      preview={{ show, isShown: review !== null, isAutomatic: options.isComplete ?? fields === undefined }}
      isDangerous={review !== null && (isDangerous || isHarmful(review.result.effect))}
      carryOut={carryOut}
      fields={
        <div ref={inside} onInput={noteEdit}>
          {fields}
          <div aria-live="polite">
            {conflict !== null && <ConflictNote {...conflict} />}
            {review !== null && hasGrown && <GrowingLoss />}
            {review !== null && <Review {...review.result} onKeep={path === entriesPath ? keepAliases : null} />}
          </div>
          {review !== null && <Consents {...review.result} />}
        </div>
      }
    />
  );
}

/** Shows the warnings that the review lacked, and returns the text about the result. */
function reportChange(made: ChangeResult, reviewed: ChangeResult): string {
  for (const warning of made.warnings) if (!reviewed.warnings.includes(warning)) notify(`Warning: ${warning}`);
  void refreshSession();
  void refreshHosts();
  return describeResult(made);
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

/** What the user must tick before the broker makes the change. */
function Consents({ needsAllowOpen, differences }: ChangeResult): JSX.Element {
  const removesHost = differences.some(({ section, change }) => section === 'virtualHosts' && change === 'removed');
  return (
    <div onInput={(event) => event.stopPropagation()}>
      {needsAllowOpen && (
        <label class="check">
          <input name="allowOpen" type="checkbox" required /> I know that this can open the broker
        </label>
      )}
      {removesHost && (
        <label class="check">
          <input name="force" type="checkbox" required /> Delete the virtual host with all its messages
        </label>
      )}
    </div>
  );
}

interface ReviewProps extends ChangeResult {
  /** Adds these aliases of the default host to the change; null: this change cannot. */
  readonly onKeep: ((aliases: readonly string[]) => void) | null;
}

function isHarmful({ clients, access, takesAway }: ChangeResult['effect']): boolean {
  return takesAway || clients + access.count > 0;
}

/** Begins with what cannot be undone. */
function Review({ differences, effect, warnings, onKeep }: ReviewProps): JSX.Element {
  return (
    <div class="review effect">
      <p class={effect.destroyed > 0 ? 'bad' : isHarmful(effect) ? 'warn' : undefined}>
        <b>{differences.length === 0 ? 'This changes nothing.' : `${effect.text}.`}</b>
      </p>
      <Harm {...effect} />
      {effect.examined !== undefined && (
        <p class="quiet">
          <Sentence text={effect.examined} />
        </p>
      )}
      {onKeep !== null && effect.aliases.length > 0 && (
        <p>
          <button type="button" class="wraps" onClick={() => onKeep(effect.aliases)}>
            Keep {listText(effect.aliases.map((alias) => `host:${alias}`))} for the default host
          </button>
        </p>
      )}
      <ReviewGroup title="Warnings" tone="warn" count={warnings.length}>
        {warnings.map((warning) => (
          <Sentence key={warning} text={warning} />
        ))}
      </ReviewGroup>
      {differences.length > 0 && <h3>Settings</h3>}
      <Differences differences={differences} />
      <PolicyChangeList {...effect} />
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
