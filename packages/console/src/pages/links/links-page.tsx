import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { LinkView } from '@lockstep/admin/types';

import { ask } from '../../api/ask.ts';
import { useResource } from '../../api/polled-resource.ts';
import { countText, timeText } from '../../format.ts';
import { Count } from '../../parts/count.tsx';
import { openDialog } from '../../parts/dialog.tsx';
import type { DialogOptions } from '../../parts/dialog.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';
import { brokerStatus } from '../../standing.ts';
import { BacklogTable } from './backlog-table.tsx';
import { Picture, stateText } from './picture.tsx';
import { noteLinks } from './rates.ts';
import { Trace } from './trace.tsx';

type Work = 'pause' | 'resume' | 'release';

const works: Readonly<Record<Work, (link: LinkView) => Omit<DialogOptions, 'carryOut'> & { readonly done: string }>> = {
  pause: ({ name }) => ({
    title: `Pause link ${name}`,
    text: 'No messages pass until you resume the link. Messages of queues wait here, and so do topic messages for durable subscriptions. Other subscribers beyond the link can miss messages, as when it is down: non-persistent topic messages for them are dropped.',
    action: 'Pause',
    done: `Link ${name} is paused.`,
  }),
  resume: ({ name }) => ({
    title: `Resume link ${name}`,
    text: 'Messages pass again.',
    action: 'Resume',
    done: `Link ${name} is resumed.`,
  }),
  release: ({ name, bound }) => ({
    title: `Release messages of link ${name}`,
    text: `Use this only if the other broker never comes back. ${countText(bound, 'message')} on the way to it will return to this broker’s queues. If the other broker does come back, messages that it had already received exist twice. If the other broker has opened the link, it is removed here until that broker connects again.`,
    action: 'Release',
    isDangerous: true,
    done: `The messages of link ${name} are back in this broker’s queues.`,
  }),
};

function askFor(work: Work, link: LinkView): void {
  const { done, ...options } = works[work](link);
  openDialog({
    ...options,
    carryOut: async () => {
      await ask('POST', `api/v1/links/${encodeURIComponent(link.name)}/${work}`, {});
      return done;
    },
  });
}

const columns: readonly Column<LinkView>[] = [
  { key: 'name', title: 'Link', isWide: true, value: ({ name }) => name, cell: ({ name }) => <b>{name}</b> },
  {
    key: 'state',
    title: 'State',
    value: stateText,
    cell: (link) => <span class={link.state === 'open' ? 'good' : 'bad'}>{stateText(link)}</span>,
  },
  {
    key: 'peer',
    title: 'Broker',
    isWide: true,
    value: ({ peer }) => peer,
    cell: ({ peer }) => peer ?? 'never answered',
  },
  { key: 'bound', title: 'In flight', isNumber: true, cell: ({ bound }) => <Count value={bound} /> },
  { key: 'sent', title: 'Sent', isNumber: true, isMinor: true, cell: ({ handedOver }) => <Count value={handedOver} /> },
  { key: 'taken', title: 'Received', isNumber: true, isMinor: true, cell: ({ taken }) => <Count value={taken} /> },
  {
    key: 'actions',
    title: 'Actions',
    isForAdministrators: true,
    isNumber: true,
    cell: (link) => <LinkActions link={link} />,
  },
];

function LinkActions({ link }: { readonly link: LinkView }): JSX.Element {
  const { name, state, bound, configured } = link;
  const turn = state === 'paused' ? 'resume' : 'pause';
  return (
    <div class="actions">
      <button
        type="button"
        aria-label={`${turn === 'pause' ? 'Pause…' : 'Resume…'} ${name}`}
        onClick={() => askFor(turn, link)}
      >
        {turn === 'pause' ? 'Pause…' : 'Resume…'}
      </button>
      {state !== 'open' && (bound > 0 || configured === 'there') && (
        <button type="button" class="danger" onClick={() => askFor('release', link)}>
          Release…
        </button>
      )}
    </div>
  );
}

/** Shows the links of this broker. */
export function LinksPage(): JSX.Element {
  const resource = useResource<readonly LinkView[]>('api/v1/links', 1000);
  const links = resource.value ?? [];
  noteLinks(links, resource.atMs);
  const broker = brokerStatus.value?.broker ?? '';
  const [traced, setTraced] = useState<readonly string[]>([]);
  return (
    <>
      <h1>Network</h1>
      {links.length > 0 && <Picture broker={broker} links={links} traced={traced} />}
      <Trace broker={broker} onBrokers={setTraced} />
      <Loaded resource={resource} what="the links">
        {() => (
          <Table
            label="Links"
            columns={columns}
            items={links}
            idOf={({ name }) => name}
            none="This broker has no links to other brokers."
          />
        )}
      </Loaded>
      {links.map(({ name, state, lastError, downSinceMs }) =>
        state === 'open' || lastError === null ? null : (
          <p key={name} class="warn">
            {name}: {lastError.reason}
            {downSinceMs !== null && `; down since ${timeText(downSinceMs)}`}
          </p>
        ),
      )}
      <BacklogTable />
    </>
  );
}
