import type { JSX } from 'preact';

import type { QueueAdminDone, RemoteBacklogView } from '@lockstep/admin/types';
import { defaultHost } from '@lockstep/kernel';

import { ask } from '../../api/ask.ts';
import { useResource } from '../../api/polled-resource.ts';
import { bytesText, countText, numberText, timeText } from '../../format.ts';
import { openDialog } from '../../parts/dialog.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { confirmLoss } from '../../parts/loss-dialog.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';

const path = 'api/v1/backlogs';

/** Brokers in different virtual hosts may have the same id. */
function nameOf({ broker, localHost }: RemoteBacklogView): string {
  return localHost === undefined ? broker : `${broker} of virtual host ${localHost}`;
}

/** `action`: the end of the path. */
function pathOf({ broker, localHost = defaultHost }: RemoteBacklogView, action: string = ''): string {
  return `${path}/${encodeURIComponent(broker)}${action}?host=${encodeURIComponent(localHost)}`;
}

function askToDiscard(backlog: RemoteBacklogView): void {
  const broker = nameOf(backlog);
  confirmLoss({
    title: `Delete the topic messages for broker ${broker}`,
    action: 'Delete',
    measure: async () => {
      const { value } = await ask<readonly RemoteBacklogView[]>('GET', path);
      return value.find((one) => nameOf(one) === broker)?.messages ?? 0;
    },
    describe: (messages) =>
      `Use this only if the broker never comes back. ${countText(messages, 'message')} of topics will be deleted, and its subscriptions here will end. The messages of queues stay.`,
    carryOut: async (seen, isLimit) => {
      const limit = isLimit ? `&messages=${seen}` : '';
      const { value } = await ask<QueueAdminDone>('DELETE', pathOf(backlog) + limit);
      return `${countText(value.messages, 'message')} for broker ${broker} deleted.`;
    },
  });
}

function askToHandOver(backlog: RemoteBacklogView): void {
  const broker = nameOf(backlog);
  openDialog({
    title: `Hand over what waits for broker ${broker}`,
    text: 'Use this only if the broker’s former data is lost for good. Its new durable subscriptions and queues get the kept messages of their topics, behind newer ones, and within their limits. Other messages stay here.',
    action: 'Hand over',
    carryOut: async () => {
      const { warning } = (await ask<Pick<QueueAdminDone, 'warning'>>('POST', pathOf(backlog, '/hand-over'), {})).value;
      return `Broker ${broker} now gets the messages that it wants.${warning === undefined ? '' : ` Warning: ${warning}`}`;
    },
  });
}

/** Formats the messages of queues together with `others`. */
function withQueuesText({ queueMessages = 0, unclaimedMessages = 0 }: RemoteBacklogView, others: number): string {
  return `${unclaimedMessages > 0 ? 'up to ' : ''}${numberText(others + queueMessages + unclaimedMessages)}`;
}

const columns: readonly Column<RemoteBacklogView>[] = [
  { key: 'broker', title: 'Broker', isWide: true, value: nameOf, cell: (backlog) => <b>{nameOf(backlog)}</b> },
  {
    key: 'messages',
    title: 'Messages',
    isNumber: true,
    cell: (backlog) => withQueuesText(backlog, backlog.messages),
  },
  {
    key: 'ofQueues',
    title: 'Of queues',
    isNumber: true,
    isMinor: true,
    cell: (backlog) => withQueuesText(backlog, 0),
  },
  {
    key: 'ofTopics',
    title: 'Of topics',
    isNumber: true,
    isMinor: true,
    cell: ({ messages, bytes }) => `${numberText(messages)} (${bytesText(bytes)})`,
  },
  { key: 'since', title: 'Oldest of topics', cell: ({ sinceMs }) => (sinceMs === null ? '–' : timeText(sinceMs)) },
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
        {backlog.messages + backlog.durableSubscriptions > 0 && (
          <button type="button" class="danger" onClick={() => askToDiscard(backlog)}>
            Delete…
          </button>
        )}
      </div>
    ),
  },
];

/** Shows the messages that wait for brokers that can't be reached; nothing if there are none. */
export function BacklogTable(): JSX.Element {
  const resource = useResource<readonly RemoteBacklogView[]>(path, 5000);
  return (
    <Loaded resource={resource} what="the messages that wait for other brokers">
      {(value) =>
        value.length > 0 && (
          <section>
            <h2>Messages for brokers that can’t be reached</h2>
            <Table label="Brokers that can’t be reached" columns={columns} items={value} idOf={nameOf} none="" />
            {value.some(({ unclaimedMessages }) => unclaimedMessages !== undefined) && (
              <p class="quiet">
                “Up to”: the link has been down since this master began, so it counts all queues without a consumer.
              </p>
            )}
          </section>
        )
      }
    </Loaded>
  );
}
