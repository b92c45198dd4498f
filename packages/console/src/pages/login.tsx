import type { JSX, TargetedSubmitEvent } from 'preact';
import { useState } from 'preact/hooks';

import { Field, fieldText } from '../parts/field.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { explainLogin, logIn, session } from '../console-session.ts';

/** The login page. If the broker has users, it comes before all other pages. */
export function Login(): JSX.Element {
  const [error, setError] = useState<string | null>(null);
  const [isBusy, setBusy] = useState(false);
  const cause = explainLogin();
  const takesTokens = session.value?.tokens === true;
  const submit = async (event: TargetedSubmitEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget);
    setBusy(true);
    try {
      await logIn(fieldText(fields, 'login'), fields.get('passcode') as string);
    } catch (failure) {
      setError((failure as Error).message);
      setBusy(false);
    }
  };
  return (
    <main class="login">
      <h1>Lockstep</h1>
      {cause !== null && <p class="warn">{cause}</p>}
      <form onSubmit={(event) => void submit(event)}>
        <Field label="User">
          <input name="login" required={!takesTokens} autocomplete="username" />
        </Field>
        <Field label={takesTokens ? 'Passcode or token' : 'Passcode'}>
          <input name="passcode" type="password" required autocomplete="current-password" />
        </Field>
        <p class="failure" role="alert">
          {error !== null && <Sentence text={error} />}
        </p>
        <button type="submit" class="main" disabled={isBusy}>
          Log in
        </button>
      </form>
    </main>
  );
}
