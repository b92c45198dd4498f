import type { JSX } from 'preact';

import type { UserView } from '@lockstep/broker';

import { useResource } from '../api/polled-resource.ts';
import { Loaded } from '../parts/loaded.tsx';
import { isFound, Search } from '../parts/search.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';

const columns: readonly Column<UserView>[] = [
  { key: 'name', title: 'User', value: ({ name }) => name, cell: ({ name }) => <b>{name}</b> },
  {
    key: 'groups',
    title: 'Groups',
    value: ({ groups }) => groups.join(', '),
    cell: ({ groups }) => groups.join(', ') || '–',
  },
  {
    key: 'entry',
    title: 'Logs in with',
    isMinor: true,
    cell: ({ hasPassword, hasRabbitMqHash, link }) =>
      `${hasPassword ? 'passcode' : 'certificate'}${hasRabbitMqHash ? ' (hash of RabbitMQ)' : ''}${link ? ', also links' : ''}`,
  },
  { key: 'may', title: 'May', isWide: true, cell: ({ permissions }) => <Permissions permissions={permissions} /> },
];

const noUsers =
  'This node has no users, so every client may do everything. Set `users` in the configuration to change that.';

/** Shows users and permissions in the configuration of the node that served this page. */
export function Users(): JSX.Element {
  const resource = useResource<readonly UserView[]>('api/v1/users', 10_000);
  const { value } = resource;
  return (
    <>
      <div class="head">
        <h1>Users</h1>
        <Search label="Search users and groups" />
      </div>
      <div class="lines">
        <Loaded resource={resource} what="the users">
          {(users) => (
            <Table
              label="Users"
              columns={columns}
              items={users.filter(({ name, groups }) => isFound(name, ...groups))}
              idOf={({ name }) => name}
              sort={{ key: 'name', isDescending: false }}
              none={users.length > 0 ? 'No user or group matches.' : <Sentence text={noUsers} />}
            />
          )}
        </Loaded>
      </div>
      {value !== null && value.length > 0 && (
        <p class="quiet">
          The first line that matches a destination applies. Change permissions in the configuration of each node.
        </p>
      )}
    </>
  );
}

/** Shows the permissions in their order, because the first match applies. */
function Permissions({ permissions }: Pick<UserView, 'permissions'>): JSX.Element {
  return (
    <ul>
      {permissions.map(({ match, may }, i) => (
        <li key={i}>
          <code>{match}</code> {may.length === 0 ? <span class="quiet">nothing</span> : may.join(', ')}
        </li>
      ))}
    </ul>
  );
}
