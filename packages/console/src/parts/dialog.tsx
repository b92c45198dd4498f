import { signal } from '@preact/signals';
import { Fragment } from 'preact';
import type { ComponentChildren, JSX, RefObject, TargetedMouseEvent } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';

import { ApiError } from '../api/ask.ts';
import { refreshAll } from '../api/polled-resource.ts';
import { route } from '../route.ts';
import { notify } from './notices.tsx';
import { Sentence } from './sentence.tsx';

/** A step that shows what the action would do. It has a button of its own, which is also the one that Enter presses. */
interface Preview {
  readonly show: (fields: FormData) => Promise<void>;
  /** Whether the user sees the effect of the present values. Until then, the action cannot be confirmed. */
  readonly isShown: boolean;
  /** Whether the dialog begins with this step. */
  readonly isAutomatic: boolean;
}

export interface DialogOptions {
  readonly title: string;
  /** Describes the effects, and which of them can't be undone. */
  readonly text?: string;
  /** Label of the button. */
  readonly action: string;
  /** Whether the action destroys data. */
  readonly isDangerous?: boolean;
  /** Whether the action only reads, so that the user may close the dialog while it runs. */
  readonly changesNothing?: boolean;
  readonly preview?: Preview;
  /** Named form controls, whose values `carryOut` receives. */
  readonly fields?: ComponentChildren;
  /**
   * Performs the action and returns a text for the user. The dialog stays open after null, and after an error, which it
   * shows.
   */
  readonly carryOut: (fields: FormData) => Promise<string | null>;
}

/**
 * Shows any dialog component, and not only the `ActionDialog` of `openDialog`. `DialogOutlet` closes it when the user
 * leaves the page.
 */
export function showDialog(dialog: JSX.Element): void {
  // The key gives each dialog a state of its own. The browser reports a closed dialog late, so the previous one may
  // still be there.
  open.value = { dialog: <Fragment key={++shownCount}>{dialog}</Fragment>, place: currentPlace() };
}

let shownCount = 0;

/** The open dialog, with the page on which it was opened. */
const open = signal<{ readonly dialog: JSX.Element; readonly place: string } | null>(null);

function currentPlace(): string {
  const { page, name } = route.value;
  return `${page}/${name}`;
}

/** Opens a dialog that asks for confirmation. */
export function openDialog(options: DialogOptions): void {
  showDialog(<ActionDialog {...options} />);
}

/** Shows the open dialog, and closes it when the user leaves the page to which it belongs. */
export function DialogOutlet(): JSX.Element | null {
  const place = currentPlace();
  useEffect(() => {
    if (open.peek()?.place !== place) open.value = null;
  }, [place]);
  return open.value?.place === place ? open.value.dialog : null;
}

/** What a dialog waits for. A preview can be abandoned. A change goes on at the broker, whatever the page does. */
type Work = 'preview' | 'change';

function describeFailure(failure: unknown, work: Work): string {
  const { message } = failure as Error;
  const isUnanswered = failure instanceof ApiError && failure.status === 0;
  return work === 'change' && isUnanswered
    ? `${message}\nthe action may have been carried out all the same: check that before you repeat it`
    : message;
}

/** Runs one step of a dialog at a time, and keeps its error. */
function useSteps(dialog: RefObject<HTMLDialogElement | null>) {
  const [work, setWork] = useState<Work | null>(null);
  const [error, setError] = useState<string | null>(null);
  /** A second event can arrive before the buttons are disabled. */
  const isRunning = useRef(false);
  const run = async (kind: Work, step: (fields: FormData) => Promise<void>): Promise<void> => {
    const form = dialog.current?.querySelector('form');
    if (!form || isRunning.current) return;
    isRunning.current = true;
    setWork(kind);
    setError(null);
    // If the dialog asks again, a second Enter must not answer the new question.
    if (kind === 'change') form.querySelector('h2')?.focus({ preventScroll: true });
    try {
      await step(new FormData(form));
    } catch (failure) {
      // The user may have left the page, and with it the dialog.
      if (kind === 'change' && !form.isConnected) notify(`Failed: ${describeFailure(failure, kind)}`);
      setError(describeFailure(failure, kind));
    }
    isRunning.current = false;
    setWork(null);
  };
  return { work, error, run };
}

export function ActionDialog(options: DialogOptions): JSX.Element {
  const { title, text, action, isDangerous = false, changesNothing = false, fields, preview, carryOut } = options;
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const { work, error, run } = useSteps(dialog);
  const shown = useRef(open.peek());
  useEffect(() => {
    dialog.current?.showModal();
    if (preview?.isAutomatic === true) void run('preview', preview.show);
  }, []);
  useEffect(() => {
    // The error is at the end of a form that may be long.
    if (error !== null) dialog.current?.querySelector('form')?.scrollIntoView({ block: 'end' });
  }, [error]);

  const act = (): Promise<void> =>
    run(changesNothing ? 'preview' : 'change', async (values) => {
      const told = await carryOut(values);
      if (told === null) return;
      notify(told);
      dialog.current?.close();
      refreshAll();
    });
  const submit = (event: Event): void => {
    event.preventDefault();
    void (preview === undefined ? act() : run('preview', preview.show));
  };
  const confirm = (event: TargetedMouseEvent<HTMLButtonElement>): void => {
    event.preventDefault();
    // The second half of a double click was aimed at something that the user saw before.
    if (event.detail <= 1 && event.currentTarget.form!.reportValidity()) void act();
  };
  const isChanging = work === 'change';
  return (
    <dialog
      ref={dialog}
      aria-labelledby={titleId}
      closedby={isChanging ? 'none' : 'closerequest'}
      onCancel={(event) => isChanging && event.preventDefault()}
      onClose={() => open.peek() === shown.current && (open.value = null)}
    >
      <form onSubmit={submit}>
        <h2 id={titleId} tabIndex={-1}>
          {title}
        </h2>
        {text !== undefined && <p>{text}</p>}
        {fields}
        <Failure error={error} />
        <div class="buttons">
          <span role="status">{isChanging && 'In progress. It cannot be cancelled any more.'}</span>
          <button type="button" disabled={isChanging} onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          {preview !== undefined && (
            <button type="submit" class={preview.isShown ? undefined : 'main'} disabled={isChanging}>
              Show the effect
            </button>
          )}
          <button
            type={preview === undefined ? 'submit' : 'button'}
            class={isDangerous ? 'danger' : preview?.isShown === false ? undefined : 'main'}
            disabled={work !== null || preview?.isShown === false}
            onClick={confirm}
          >
            {action}
          </button>
        </div>
      </form>
    </dialog>
  );
}

function Failure({ error }: { readonly error: string | null }): JSX.Element {
  return (
    <p class="failure" role="alert">
      {error?.split('\n').map((line, i) => (
        <span key={i}>
          <Sentence text={line} />
        </span>
      ))}
    </p>
  );
}
