import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import { kindOf } from '@lockstep/kernel';

import { refreshHosts, refreshSession, seesBroker } from './console-session.ts';
import { DocumentationLink } from './documentation.tsx';
import { Navigation } from './navigation.tsx';
import { ApiPage } from './pages/api/api-page.tsx';
import { Connections } from './pages/connections.tsx';
import { ExchangePage, ExchangesPage } from './pages/exchanges.tsx';
import { Hosts } from './pages/hosts.tsx';
import { LinksPage } from './pages/links/links-page.tsx';
import { Nodes } from './pages/nodes.tsx';
import { Overview } from './pages/overview.tsx';
import { QueuePage } from './pages/queue/queue-page.tsx';
import { Queues } from './pages/queues.tsx';
import { SchedulesPage } from './pages/schedules.tsx';
import { Permissions, Policies } from './pages/settings/patterns.tsx';
import { Revisions } from './pages/settings/revisions.tsx';
import { Users } from './pages/settings/users.tsx';
import { Subscriptions } from './pages/subscriptions.tsx';
import { TopicPage } from './pages/topic-page.tsx';
import { Topics } from './pages/topics.tsx';
import { Banner } from './parts/banner.tsx';
import { DialogOutlet } from './parts/dialog.tsx';
import { Notices } from './parts/notices.tsx';
import { route } from './route.ts';
import type { Route } from './route.ts';
import { brokerStatus } from './standing.ts';
import { BranchesPage } from './pages/branches.tsx';

/** Pages by their name in the URL. */
const pages: Readonly<Record<string, () => JSX.Element>> = {
  '': Overview,
  nodes: Nodes,
  hosts: Hosts,
  queues: Queues,
  exchanges: ExchangesPage,
  topics: Topics,
  subscriptions: Subscriptions,
  schedules: SchedulesPage,
  xa: BranchesPage,
  connections: Connections,
  links: LinksPage,
  users: Users,
  permissions: Permissions,
  policies: Policies,
  revisions: Revisions,
  api: ApiPage,
};

function Page({ page, name }: Route): JSX.Element {
  if (page === 'exchange') return <ExchangePage key={name} name={name} />;
  const destination = `/${page}/${name}`;
  const kind = name === '' ? null : kindOf(destination);
  if (kind?.endsWith('topic') === true) return <TopicPage key={destination} topic={destination} />;
  if (kind !== null) return <QueuePage key={destination} queue={destination} />;
  const Listed =
    !seesBroker() && ['', 'nodes', 'links'].includes(page)
      ? Queues
      : Object.hasOwn(pages, page)
        ? pages[page]!
        : Nowhere;
  return <Listed />;
}

export function App(): JSX.Element {
  const now = route.value;
  const main = useRef<HTMLElement>(null);
  const isFirst = useRef(true);
  const place = `${now.page}/${now.name}`;
  useLayoutEffect(() => {
    // After a change of page, keyboards and screen readers continue where the new page begins. A layout effect does
    // that in time for a key that is pressed before the next paint.
    if (isFirst.current) isFirst.current = false;
    else {
      void refreshSession();
      void refreshHosts();
      scrollTo(0, 0);
      main.current?.focus({ preventScroll: true });
    }
  }, [place]);
  useEffect(() => {
    const { broker, node } = brokerStatus.value ?? {};
    document.title = [document.querySelector('h1')?.textContent, broker, node, 'Lockstep'].filter(Boolean).join(' · ');
  });
  return (
    <>
      <a class="skip" href="#content" onClick={(event) => (event.preventDefault(), main.current?.focus())}>
        Skip to the content
      </a>
      <Navigation />
      <main id="content" tabIndex={-1} ref={main}>
        <Banner />
        <Page {...now} />
        <DocumentationLink page={now.page} />
      </main>
      <Notices />
      <DialogOutlet />
    </>
  );
}

function Nowhere(): JSX.Element {
  return (
    <>
      <h1>There is no such page</h1>
      <p>
        Go to the <a href="#/">overview</a>.
      </p>
    </>
  );
}
