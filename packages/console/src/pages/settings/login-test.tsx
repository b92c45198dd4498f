import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { LoginTest, UserView } from '@lockstep/admin/types';

import { ask } from '../../api/ask.ts';
import { ActionDialog, showDialog } from '../../parts/dialog.tsx';
import { Field, fieldText } from '../../parts/field.tsx';
import { Sentence } from '../../parts/sentence.tsx';

/** Opens a dialog that tries a login at this node, and shows its steps. */
export function openLoginTest(): void {
  showDialog(<LoginTestDialog />);
}

function LoginTestDialog(): JSX.Element {
  const [result, setResult] = useState<LoginTest | null>(null);
  const carryOut = async (fields: FormData): Promise<null> => {
    setResult(null);
    // Not trimmed, because blanks belong to a password.
    const body = { name: fieldText(fields, 'name'), passcode: fields.get('passcode') };
    setResult((await ask<LoginTest>('POST', 'api/v1/users/test', body)).value);
    return null;
  };
  return (
    <ActionDialog
      title="Test a login"
      text="This node checks the login as it does for a client. A wrong password counts towards the lockout of a directory."
      action="Test"
      changesNothing
      carryOut={carryOut}
      fields={
        <div onInput={() => setResult(null)}>
          <Field label="Name" hint="A token needs no name.">
            <input name="name" autocomplete="off" />
          </Field>
          <Field label="Password or token">
            <input name="passcode" type="password" required autocomplete="new-password" />
          </Field>
          <div aria-live="polite">{result !== null && <Result {...result} />}</div>
        </div>
      }
    />
  );
}

function Result({ accepted, steps, user, level, permissions, warnings }: LoginTest): JSX.Element {
  return (
    <div class="review login-test">
      <p class={accepted ? undefined : 'warn'}>
        <b>{accepted ? `The login of ${user} is accepted.` : 'The login is refused.'}</b>
      </p>
      <ol>
        {steps.map(({ step, detail, failed }, i) => (
          <li key={i} class={failed ? 'warn' : undefined}>
            <b>{failed ? `${step} failed` : step}:</b> {detail}
          </li>
        ))}
      </ol>
      {accepted && (
        <>
          <p>The first permission that matches a destination applies:</p>
          <Granted permissions={permissions} />
        </>
      )}
      {level !== user && (
        <p>
          <code>{'{user}'}</code> stands for <code>{level}</code>.
        </p>
      )}
      {warnings.map((warning) => (
        <p key={warning} class="warn">
          <Sentence text={warning} />
        </p>
      ))}
    </div>
  );
}

/** Shows the permissions in their order, because the first match applies. */
export function Granted({ permissions }: Pick<UserView, 'permissions'>): JSX.Element {
  return (
    <ul>
      {permissions.map(({ host, match, may, isUnusable }, i) => (
        <li key={i}>
          <code>{match}</code>
          {host !== undefined && ` (host ${host})`}{' '}
          {may.length === 0 ? <span class="quiet">nothing</span> : may.join(', ')}
          {isUnusable === true && (
            <span class="warn">
              , but cannot log in there: the <a href="#/hosts">virtual host</a> lists none of the user’s groups
            </span>
          )}
        </li>
      ))}
    </ul>
  );
}
