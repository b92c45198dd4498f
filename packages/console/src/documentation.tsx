import type { JSX } from 'preact';

interface DocumentationPage {
  readonly title: string;
  /** The node serves the manual. */
  readonly path: string;
}

const queues: DocumentationPage = { title: 'Manage queues', path: 'docs/operate/queue-admin.md' };
const topics: DocumentationPage = { title: 'Topics and durable subscriptions', path: 'docs/clients/topics.md' };
const exchanges: DocumentationPage = { title: 'Exchanges', path: 'docs/clients/topics.md#rabbitmqs-exchanges' };

/** Documentation by page name, as in the URL. */
const documentation: Readonly<Record<string, DocumentationPage>> = {
  '': { title: 'Web console', path: 'docs/operate/console.md' },
  nodes: { title: 'Membership', path: 'docs/operate/membership.md' },
  hosts: { title: 'Virtual hosts', path: 'docs/operate/virtual-hosts.md' },
  exchanges,
  exchange: exchanges,
  queues,
  queue: queues,
  'temp-queue': queues,
  topics,
  topic: topics,
  'temp-topic': topics,
  subscriptions: topics,
  dsub: topics,
  schedules: { title: 'Schedules', path: 'docs/clients/schedules.md#named-schedules' },
  xa: { title: 'XA transactions', path: 'docs/clients/xa.md#branches-in-doubt' },
  connections: { title: 'Flow control', path: 'docs/clients/flow-control.md' },
  links: { title: 'Networks of brokers', path: 'docs/operate/networks.md' },
  users: { title: 'Security', path: 'docs/operate/security.md' },
  permissions: { title: 'Permissions', path: 'docs/operate/permissions.md' },
  policies: { title: 'Policies of destinations', path: 'docs/reference/configuration.md#destinations-list' },
  revisions: { title: 'Settings of the broker', path: 'docs/operate/settings.md' },
  api: { title: 'Admin API', path: 'docs/reference/admin-api.md' },
};

/** Links to the documentation of the page. */
export function DocumentationLink({ page }: { readonly page: string }): JSX.Element | null {
  const found = Object.hasOwn(documentation, page) ? documentation[page] : undefined;
  if (found === undefined) return null;
  return (
    <p class="documentation">
      Documentation:{' '}
      <a href={found.path} target="_blank" rel="noreferrer">
        {found.title}
      </a>
    </p>
  );
}
