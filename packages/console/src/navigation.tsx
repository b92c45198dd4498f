import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { Icon } from './parts/icons.tsx';
import type { IconName } from './parts/icons.tsx';
import { route } from './route.ts';
import { administers, administersHost, logOut, seesBroker, session } from './console-session.ts';
import { brokerStatus, connectionProblem } from './standing.ts';
import type { ConnectionProblem } from './standing.ts';
import { setTheme, theme } from './theme.ts';
import type { Theme } from './theme.ts';
import { currentHost, hasHosts, hostHref, knownHosts } from './virtual-host.ts';

interface ShownEntry {
  readonly page: string;
  readonly title: string;
  readonly icon: IconName;
  /** The page of a single item. */
  readonly single?: string;
  readonly isForAdministrators?: boolean;
  readonly isForHostAdministrators?: boolean;
  readonly isOfBroker?: boolean;
  /** For the users of virtual hosts, and for administrators, who add the first one. */
  readonly isAboutHosts?: boolean;
}

const entries: readonly ShownEntry[] = [
  { page: '', title: 'Overview', icon: 'overview', isOfBroker: true },
  { page: 'nodes', title: 'Nodes', icon: 'nodes', isOfBroker: true },
  { page: 'hosts', title: 'Virtual hosts', icon: 'hosts', isAboutHosts: true },
  { page: 'queues', title: 'Queues', icon: 'queues', single: 'queue' },
  { page: 'topics', title: 'Topics', icon: 'topics', single: 'topic' },
  { page: 'exchanges', title: 'Exchanges', icon: 'exchanges', single: 'exchange' },
  { page: 'subscriptions', title: 'Durable subscriptions', icon: 'subscriptions', single: 'dsub' },
  { page: 'schedules', title: 'Schedules', icon: 'schedules', isForHostAdministrators: true },
  { page: 'xa', title: 'XA branches', icon: 'branches', isForAdministrators: true },
  { page: 'connections', title: 'Connections', icon: 'connections' },
  { page: 'links', title: 'Network', icon: 'links', isOfBroker: true },
  { page: 'users', title: 'Users', icon: 'users', isForAdministrators: true },
  { page: 'permissions', title: 'Permissions', icon: 'permissions', isForAdministrators: true },
  { page: 'policies', title: 'Policies', icon: 'policies', isForAdministrators: true },
  { page: 'revisions', title: 'Revisions', icon: 'revisions', isForAdministrators: true },
  { page: 'api', title: 'API', icon: 'api' },
];

/** The menu beside the page. On a phone it is above the page and opens with a button. */
export function Navigation(): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const { page: now } = route.value;
  const permitted = entries.filter(
    ({ isForAdministrators, isForHostAdministrators, isOfBroker, isAboutHosts }) =>
      (isForAdministrators !== true || administers()) &&
      (isForHostAdministrators !== true || administersHost()) &&
      (isOfBroker !== true || seesBroker()) &&
      (isAboutHosts !== true || hasHosts() || administers()),
  );
  return (
    <header class={isOpen ? 'side open' : 'side'}>
      <div class="brand">
        <a href="#/">Lockstep</a>
        <NodeLine />
        <button
          type="button"
          class="menu"
          aria-expanded={isOpen}
          aria-label={isOpen ? 'Close the menu' : 'Open the menu'}
          onClick={() => setOpen(!isOpen)}
        >
          <Icon name={isOpen ? 'close' : 'menu'} />
        </button>
      </div>
      <HostSwitch />
      <nav aria-label="Pages">
        {permitted.map(({ page, title, icon, single }) => (
          <a
            key={page}
            href={`#/${page}`}
            aria-current={now === page ? 'page' : now === single ? 'true' : undefined}
            onClick={() => setOpen(false)}
          >
            <Icon name={icon} />
            {title}
          </a>
        ))}
        <a href="docs/">
          <Icon name="manual" />
          Manual
        </a>
      </nav>
      <User />
      <ThemeSwitch />
    </header>
  );
}

const problemTexts: Readonly<Record<ConnectionProblem['kind'], string>> = {
  silent: 'does not answer',
  starting: 'starting',
  'no-master': 'no master',
};

/** Shows the broker, the node and its role. */
function NodeLine(): JSX.Element | null {
  const now = brokerStatus.value;
  if (now === null) return null;
  const problem = connectionProblem.value;
  return (
    <p class="node-line">
      <b>{now.broker}</b>
      <span class={problem === null ? 'good' : 'bad'}>
        node {now.node}: {problem === null ? now.role : problemTexts[problem.kind]}
      </span>
    </p>
  );
}

/** Shows the user; nothing if no login is required. */
function User(): JSX.Element | null {
  const [failure, setFailure] = useState<string | null>(null);
  const user = session.value?.user ?? null;
  if (user === null) return null;
  return (
    <>
      {' '}
      <div class="user">
        <span title={user}>{user}</span>
        <button
          type="button"
          onClick={() => void logOut().catch((error: unknown) => setFailure((error as Error).message))}
        >
          Log out
        </button>
      </div>
      {failure !== null && (
        <p class="failure" role="alert">
          You are still logged in: {failure}. Try again.
        </p>
      )}
    </>
  );
}

/** Shows nothing if there is only the default host. */
function HostSwitch(): JSX.Element | null {
  if (!hasHosts()) return null;
  const { page, name: item } = route.value;
  // The other host need not have the queue or topic that is open.
  const hash = item === '' ? `#/${page}` : '#/queues';
  return (
    <label class="theme host">
      Virtual host
      <select value={currentHost} onChange={(event) => location.assign(hostHref(event.currentTarget.value, hash))}>
        {knownHosts.value.map(({ name }) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}

function ThemeSwitch(): JSX.Element {
  return (
    <label class="theme">
      Colours
      <select value={theme.value} onChange={(event) => setTheme(event.currentTarget.value as Theme)}>
        <option value="system">system</option>
        <option value="light">light</option>
        <option value="dark">dark</option>
      </select>
    </label>
  );
}
