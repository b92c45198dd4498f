import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { MessagesPage, MessageView } from '@lockstep/admin/types';

import { resourceAt, useResource } from '../../api/polled-resource.ts';
import { bytesText, timeText } from '../../format.ts';
import { Loaded } from '../../parts/loaded.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';
import { queuePath } from './actions.tsx';
import { MessageDialog } from './message-dialog.tsx';

const pageSizes = [10, 50] as const;
const previewBytes = 160;
const everyMs = 5000;

const states: Readonly<Record<MessageView['state'], string>> = {
  ready: 'ready',
  held: 'with a consumer',
  settling: 'being removed',
  'set-aside': 'unreadable',
  bound: 'going to another broker',
};

/** Shows the messages of a queue in pages, in the order in which they were sent. */
export function Messages({
  queue,
  isStream,
  mayManage,
}: {
  readonly queue: string;
  readonly isStream: boolean;
  readonly mayManage: boolean;
}): JSX.Element {
  /** Seconds since the epoch; 0: from the oldest message. */
  const [since, setSince] = useState(0);
  /** Start positions of the pages up to the current one. */
  const [pages, setPages] = useState<readonly number[]>([0]);
  const [pageSize, setPageSize] = useState<number>(pageSizes[0]);
  /** `count` tells a dialog from the previous one, whose end the browser may report after this one has opened. */
  const [opened, setOpened] = useState<{ readonly message: MessageView; readonly count: number } | null>(null);
  const open = (message: MessageView): void => setOpened((before) => ({ message, count: (before?.count ?? 0) + 1 }));
  const path = `${queuePath(queue)}/messages?from=${pages.at(-1)}&limit=${pageSize}&bytes=${previewBytes}${since > 0 ? `&since=${since}` : ''}`;
  const resource = useResource<MessagesPage>(path, everyMs);
  const next = resource.value?.next ?? null;
  return (
    <section class="messages">
      <div class="head">
        <h2>Messages</h2>
        <div class="actions">
          {isStream && (
            <input
              type="datetime-local"
              step={1}
              aria-label="Show messages from this time"
              onChange={({ currentTarget }) => {
                setSince(Math.floor(Date.parse(currentTarget.value) / 1000) || 0);
                setPages([0]);
              }}
            />
          )}
          <PageSize size={pageSize} onChange={setPageSize} />
          <button type="button" disabled={pages.length === 1} onClick={() => setPages(pages.slice(0, -1))}>
            Older
          </button>
          <button type="button" disabled={next === null} onClick={() => next !== null && setPages([...pages, next])}>
            Newer
          </button>
          <button type="button" onClick={() => void resourceAt(path, everyMs).refresh()}>
            Refresh
          </button>
        </div>
      </div>
      <Loaded resource={resource} what="the messages">
        {({ messages }) => (
          <Table
            label={`Messages in ${queue}`}
            columns={columnsOf(open)}
            items={messages}
            idOf={({ id }) => id}
            none="There are no messages to show."
          />
        )}
      </Loaded>
      {opened !== null && (
        <MessageDialog
          key={opened.count}
          queue={queue}
          message={opened.message}
          mayManage={mayManage}
          onClose={() => setOpened((now) => (now === opened ? null : now))}
        />
      )}
    </section>
  );
}

function PageSize({
  size,
  onChange,
}: {
  readonly size: number;
  readonly onChange: (size: number) => void;
}): JSX.Element {
  return (
    <select
      aria-label="Messages on a page"
      value={size}
      onChange={({ currentTarget }) => onChange(Number(currentTarget.value))}
    >
      {pageSizes.map((one) => (
        <option key={one} value={one}>
          {one} on a page
        </option>
      ))}
    </select>
  );
}

function columnsOf(open: (message: MessageView) => void): readonly Column<MessageView>[] {
  return [
    {
      key: 'id',
      title: 'Id',
      cell: (message) => (
        <button type="button" class="link" onClick={() => open(message)}>
          {message.id}
        </button>
      ),
    },
    { key: 'sent', title: 'Sent', isMinor: true, cell: ({ headers }) => sentText(headers) },
    {
      key: 'state',
      title: 'State',
      cell: ({ state, dueMs }) =>
        dueMs === undefined ? states[state] : <span title={`due at ${timeText(dueMs)}`}>delayed</span>,
    },
    { key: 'size', title: 'Body', isNumber: true, isMinor: true, cell: ({ bodyBytes }) => bytesText(bodyBytes) },
    {
      key: 'start',
      title: 'Begins with',
      isWide: true,
      cell: ({ body, deadLetter }) => (
        <>
          {deadLetter !== null && <span class="tag">{deadLetter.reason}</span>}
          {deadLetter?.error !== undefined && <span class="bad">{firstLineOf(deadLetter.error)} </span>}
          <code>{body ?? 'binary'}</code>
        </>
      ),
    },
  ];
}

function sentText(headers: MessageView['headers']): string {
  const ms = Number(headers['timestamp']);
  return ms > 0 ? timeText(ms) : '–';
}

function firstLineOf(text: string): string {
  return text.trim().split('\n', 1)[0]!;
}
