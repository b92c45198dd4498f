import type { JSX } from 'preact';

import type { SettingsView, UserView } from '@lockstep/admin/types';

import { useResource } from '../../api/polled-resource.ts';
import { session } from '../../console-session.ts';
import { countText, listText } from '../../format.ts';
import { Field, fieldText } from '../../parts/field.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { isFound, Search } from '../../parts/search.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';
import { openChange } from './change-dialog.tsx';
import { changedValues, Unconfirmed, useSettings } from './entries.tsx';
import { EntryActions } from './entry-actions.tsx';
import { Granted, openLoginTest } from './login-test.tsx';

/** The note on RabbitMQ's hashes names this many users. The search finds the others. */
const namedMax = 20;

function columnsFor(settings: SettingsView | null): readonly Column<UserView>[] {
  const localUsers = new Set(settings?.localUsers);
  return [
    {
      key: 'name',
      title: 'User',
      value: ({ name }) => name,
      cell: ({ name }) => (
        <>
          <b>{name}</b>
          {localUsers.has(name) && <span class="tag quiet">local</span>}
        </>
      ),
    },
    {
      key: 'groups',
      title: 'Groups',
      value: ({ groups }) => groups.join(', '),
      cell: ({ groups }) => groups.join(', ') || '–',
    },
    { key: 'entry', title: 'Logs in with', isMinor: true, cell: loginText },
    { key: 'may', title: 'May', isWide: true, cell: ({ permissions }) => <Granted permissions={permissions} /> },
    {
      key: 'actions',
      title: 'Actions',
      isNumber: true,
      cell: (user) =>
        settings === null || localUsers.has(user.name) ? null : (
          <EntryActions
            noun="user"
            entry={{ section: 'users', name: user.name }}
            revision={settings.revision}
            onEdit={() => openUser(user, settings.revision)}
          />
        ),
    },
  ];
}

function loginText({ hasPassword, hasRabbitMqHash, link }: UserView): string {
  const kind = hasPassword ? 'passcode' : 'certificate';
  return `${kind}${hasRabbitMqHash ? ' (hash of RabbitMQ)' : ''}${link ? ', also links' : ''}`;
}

/** Shows the users of the broker, and the local ones of the node that served this page. */
export function Users(): JSX.Element {
  const resource = useResource<readonly UserView[]>('api/v1/users', 5000);
  const settings = useSettings().value;
  const noUsers =
    session.value?.needed === true
      ? 'All users come from the directory or the issuer of tokens.'
      : 'This node has no users, so every client may do everything. With the first user, all clients must log in.';
  return (
    <>
      <div class="head">
        <h1>Users</h1>
        <Search label="Search users and groups" />
        <button type="button" class="last" onClick={openLoginTest}>
          Test a login…
        </button>
        {settings !== null && (
          <button type="button" onClick={() => openUser(null, settings.revision)}>
            Add a user…
          </button>
        )}
      </div>
      <Unconfirmed settings={settings} />
      <WeakHashes users={resource.value ?? []} />
      <div class="lines">
        <Loaded resource={resource} what="the users">
          {(users) => (
            <Table
              label="Users"
              columns={columnsFor(settings)}
              items={users.filter((user) => isFound(user.name, loginText(user), ...user.groups))}
              idOf={({ name }) => name}
              none={users.length > 0 ? 'No user or group matches.' : noUsers}
            />
          )}
        </Loaded>
      </div>
      {resource.value !== null && resource.value.length > 0 && (
        <p class="quiet">
          The first <a href="#/permissions">permission</a> that matches a destination applies. A local user is in the
          file or the environment of this node, and can be changed only there.
        </p>
      )}
    </>
  );
}

function WeakHashes({ users }: { readonly users: readonly UserView[] }): JSX.Element | null {
  const names = users.filter(({ hasRabbitMqHash }) => hasRabbitMqHash).map(({ name }) => name);
  if (names.length === 0) return null;
  const more = names.length > namedMax ? [`${names.length - namedMax} more`] : [];
  return (
    <p class="warn">
      {countText(names.length, 'user still has', 'users still have')} a{' '}
      <a href="#/users?search=RabbitMQ">hash of RabbitMQ</a>, which is easier to crack:{' '}
      {listText([...names.slice(0, namedMax), ...more])}. A new password replaces it.
    </p>
  );
}

/** `user`: null for a new one. */
function openUser(user: UserView | null, revision: number): void {
  const groups = user === null || user.groups.length === 0 ? undefined : user.groups;
  const hint =
    user === null
      ? 'Without one, the user can log in with a certificate only.'
      : "If this is empty, the password stays. A new one disconnects the user's clients.";
  openChange({
    title: user === null ? 'Add a user' : `Edit the user ${user.name}`,
    action: 'Save',
    revision,
    fields: (
      <>
        {user === null && (
          <Field label="Name">
            <input name="name" required autocomplete="off" />
          </Field>
        )}
        <Field label="Groups" hint="Permissions are given to groups. Separate several with commas.">
          <input name="groups" defaultValue={groups?.join(', ') ?? ''} autocomplete="off" />
        </Field>
        <Field label={user === null ? 'Password' : 'New password'} hint={hint}>
          <input name="password" type="password" autocomplete="new-password" />
        </Field>
        <label class="check">
          <input name="link" type="checkbox" defaultChecked={user?.link === true} /> Links of other brokers may log in
          as this user, and use all destinations
        </label>
      </>
    ),
    bodyOf: (fields) => ({
      section: 'users',
      name: user?.name ?? fieldText(fields, 'name'),
      action: user === null ? 'add' : 'change',
      values: {
        ...changedValues(fields, { groups: { type: 'array' } }, { groups }),
        ...(fields.has('link') === (user?.link === true) ? {} : { link: fields.has('link') || null }),
      },
      // Not trimmed, because blanks belong to a password.
      ...(fields.get('password') === '' ? {} : { password: fields.get('password') }),
    }),
  });
}
