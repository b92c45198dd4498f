import { signal } from '@preact/signals';
import type { ComponentChildren, JSX, TargetedSubmitEvent } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';

import { refreshAll } from '../api/polled-resource.ts';
import { route } from '../route.ts';
import { notify } from './notices.tsx';
import { Sentence } from './sentence.tsx';

export interface DialogOptions {
  readonly title: string;
  /** Describes the effects, and which of them can't be undone. */
  readonly text?: string;
  /** Label of the button. */
  readonly action: string;
  /** Whether the action destroys data. */
  readonly isDangerous?: boolean;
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
  open.value = { dialog, place: currentPlace() };
}

/** The open dialog, with the page on which it was opened. */
const open = signal<{ readonly dialog: JSX.Element; readonly place: string } | null>(null);

function currentPlace(): string {
  const { page, name } = route.value;
  return `${page}/${name}`;
}

/** Opens a dialog that asks for confirmation. */
export function openDialog(options: DialogOptions): void {
  showDialog(<ActionDialog key={options.title} {...options} />);
}

/** Shows the open dialog, and closes it when the user leaves the page to which it belongs. */
export function DialogOutlet(): JSX.Element | null {
  const place = currentPlace();
  useEffect(() => {
    if (open.peek()?.place !== place) open.value = null;
  }, [place]);
  return open.value?.place === place ? open.value.dialog : null;
}

export function ActionDialog({
  title,
  text,
  action,
  isDangerous = false,
  fields,
  carryOut,
}: DialogOptions): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const [error, setError] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(false);
  useEffect(() => dialog.current?.showModal(), []);
  useEffect(() => {
    // The error is at the end of a form that may be long.
    if (error !== null) dialog.current?.querySelector('form')?.scrollIntoView({ block: 'end' });
  }, [error]);

  const submit = async (event: TargetedSubmitEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    setBusy(true);
    setError(null);
    try {
      const told = await carryOut(new FormData(event.currentTarget));
      if (told === null) return setBusy(false);
      notify(told);
      dialog.current?.close();
      refreshAll();
    } catch (failure) {
      setError((failure as Error).message);
      setBusy(false);
    }
  };
  const close = (): void => dialog.current?.close();
  return (
    <dialog ref={dialog} aria-labelledby={titleId} onClose={() => (open.value = null)}>
      <form onSubmit={(event) => void submit(event)}>
        <h2 id={titleId}>{title}</h2>
        {text !== undefined && <p>{text}</p>}
        {fields}
        <p class="failure" role="alert">
          {error?.split('\n').map((line, i) => (
            <span key={i}>
              <Sentence text={line} />
            </span>
          ))}
        </p>
        <div class="buttons">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="submit" class={isDangerous ? 'danger' : 'main'} disabled={isBusy}>
            {action}
          </button>
        </div>
      </form>
    </dialog>
  );
}
