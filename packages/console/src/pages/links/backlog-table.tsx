import type { JSX } from 'preact';

import type { RemoteBacklogView } from '@lockstep/admin/types';

import { ask } from '../../api/ask.ts';
import { useResource } from '../../api/polled-resource.ts';
import { bytesText, countText, numberText, timeText } from '../../format.ts';
import { openDialog } from '../../parts/dialog.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';

function askToDiscard({ broker, messages }: RemoteBacklogView): void {
  openDialog({
    title: `Delete what waits for broker ${broker}`,
    text: `Use this only if the broker never comes back. ${countText(messages, 'message')} will be deleted, and its subscriptions here will end.`,
    action: 'Delete',
    isDangerous: true,
    carryOut: async () => {
      await ask('DELETE', `api/v1/backlogs/${encodeURIComponent(broker)}`, {});
      return `Nothing waits for broker ${broker} any more.`;
    },
  });
}

function askToHandOver({ broker }: RemoteBacklogView): void {
  openDialog({
    title: `Hand over what waits for broker ${broker}`,
    text: 'Use this only if the broker’s former data is lost for good. Its new durable subscriptions and queues get the kept messages of their topics, behind newer ones. Other messages stay here.',
    action: 'Hand over',
    carryOut: async () => {
      await ask('POST', `api/v1/backlogs/${encodeURIComponent(broker)}/hand-over`, {});
      return `Broker ${broker} now gets the messages that it wants.`;
    },
  });
}

const columns: readonly Column<RemoteBacklogView>[] = [
  { key: 'broker', title: 'Broker', value: ({ broker }) => broker, cell: ({ broker }) => <b>{broker}</b> },
  { key: 'messages', title: 'Messages', isNumber: true, cell: ({ messages }) => numberText(messages) },
  { key: 'size', title: 'Size', isNumber: true, isMinor: true, cell: ({ bytes }) => bytesText(bytes) },
  { key: 'since', title: 'Since', cell: ({ sinceMs }) => (sinceMs === null ? '–' : timeText(sinceMs)) },
  {
    key: 'actions',
    title: 'Actions',
    isForAdministrators: true,
    isNumber: true,
    cell: (backlog) => (
      <div class="actions">
        {backlog.isReplaced === true && (
          <button type="button" onClick={() => askToHandOver(backlog)}>
            Hand over…
          </button>
        )}
        <button type="button" class="danger" onClick={() => askToDiscard(backlog)}>
          Delete…
        </button>
      </div>
    ),
  },
];

/** Shows the messages that wait for brokers that can't be reached; nothing if there are none. */
export function BacklogTable(): JSX.Element {
  const resource = useResource<readonly RemoteBacklogView[]>('api/v1/backlogs', 5000);
  return (
    <Loaded resource={resource} what="the messages that wait for other brokers">
      {(value) =>
        value.length > 0 && (
          <section>
            <h2>Messages for brokers that can’t be reached</h2>
            <Table
              label="Brokers that can’t be reached"
              columns={columns}
              items={value}
              idOf={({ broker }) => broker}
              none=""
            />
          </section>
        )
      }
    </Loaded>
  );
}
