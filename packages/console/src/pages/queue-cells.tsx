import type { JSX } from 'preact';

import type { QueueRow, QueueStatus } from '@lockstep/admin/types';
import {
  bareName,
  isDurableQueue,
  isNamedDestination,
  isTemporaryQueue,
  unescapeNamePart,
  withoutTemporarySecrets,
} from '@lockstep/kernel';

import { bytesText, changeText, countText, durationText, numberText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import type { Column } from '../parts/table.tsx';
import { destinationHref } from '../route.ts';
import { knowsConsumers } from '../standing.ts';
import { currentHost, hostHref } from '../virtual-host.ts';

/** In a list of all virtual hosts, a queue has its host. */
export type ListedQueue = QueueRow & { readonly host?: string };

export function idOfQueue({ host, name }: ListedQueue): string {
  return `${host} ${name}`;
}

interface CellProps {
  readonly queue: ListedQueue;
}

/** Returns incoming minus outgoing messages per second. A stream keeps what has been read, so it has no backlog. */
function growthOf({ inPerSecond, outPerSecond, stream }: QueueStatus): number {
  return stream === undefined ? inPerSecond - outPerSecond : 0;
}

export function createGrowthColumn(value: (queue: QueueStatus) => number): Column<QueueStatus> {
  return {
    key: 'growth',
    title: 'Growth/s',
    isNumber: true,
    value,
    cell: (queue) => {
      if (queue.stream !== undefined) return <Count value={null} />;
      const growth = value(queue);
      const text = changeText(growth);
      if (text === '0') return <span class="quiet">0</span>;
      return <span class={growth > 0 ? 'grows' : 'shrinks'}>{text}</span>;
    },
  };
}

export const growthColumn: Column<QueueStatus> = createGrowthColumn(growthOf);

/** Shortens `/queue/orders` to `orders`. A durable subscription gets the client-id and the name that its client uses. */
export function shortName(destination: string): string {
  if (isDurableQueue(destination)) return unescapeNamePart(bareName(destination));
  return isNamedDestination(destination) ? bareName(destination) : destination;
}

/** Leaves out the random parts, with which the name would take several lines. */
function shortTemporaryName(name: string): string {
  return `temp ${bareName(withoutTemporarySecrets(name)).replace(/-[\da-f]{16}-/, '…')}`;
}

export function failuresText({ failed, deliveries }: NonNullable<QueueStatus['recentFailures']>): string {
  return `${numberText(failed)} of ${numberText(deliveries)}`;
}

function QueueName({ queue: { name, host, paused, stream, delayed, recentFailures } }: CellProps): JSX.Element {
  const shown = isTemporaryQueue(name) ? shortTemporaryName(name) : shortName(name);
  return (
    <>
      {host !== undefined && <span class="host-name">{host}</span>}
      <a href={hostHref(host ?? currentHost, destinationHref(name))} title={name}>
        {/* A name that wraps does so between its levels. */}
        {shown.split(/(?<=\.)/).flatMap((level, i) => (i === 0 ? [level] : [<wbr key={i} />, level]))}
      </a>
      {stream !== undefined && <span class="tag">stream</span>}
      {paused && <span class="tag warn">paused</span>}
      {recentFailures?.isFailing === true && (
        <span class="tag warn" title={`${failuresText(recentFailures)} deliveries failed`}>
          failing
        </span>
      )}
      {delayed !== undefined && <span class="tag quiet">{numberText(delayed)} delayed</span>}
    </>
  );
}

/** A figure about consumers, which is unknown without a master. `none`: a warning in the place of 0. */
export function ConsumerCount({ value, none }: { readonly value: number; readonly none?: string }): JSX.Element {
  if (!knowsConsumers.value) return <Count value={null} />;
  return value === 0 && none !== undefined ? <span class="warn">{none}</span> : <Count value={value} />;
}

// The key of each column is the name of its field in the API.
export const nameColumn: Column<ListedQueue> = {
  key: 'name',
  title: 'Queue',
  isWide: true,
  value: ({ name }) => name,
  cell: (queue) => <QueueName queue={queue} />,
};

export const depthColumn: Column<QueueStatus> = {
  key: 'depth',
  title: 'Messages',
  isNumber: true,
  value: ({ depth }) => depth,
};

export const sizeColumn: Column<QueueStatus> = {
  key: 'bytes',
  title: 'Size',
  letters: 8,
  isNumber: true,
  value: ({ bytes }) => bytes,
  format: bytesText,
};

/** The oldest message of a stream waits for nobody, so its age is dimmed. */
export const oldestColumn: Column<QueueStatus> = {
  key: 'oldestAgeMs',
  title: 'Oldest',
  isNumber: true,
  value: ({ oldestAgeMs = null, stream }) => (stream === undefined ? oldestAgeMs : null),
  cell: ({ oldestAgeMs = null, stream }) =>
    oldestAgeMs === null ? (
      <Count value={null} />
    ) : (
      <span class={stream === undefined ? undefined : 'quiet'}>{durationText(oldestAgeMs)}</span>
    ),
};

/** The consumers of a queue, or the readers of a stream. `none`: a warning for a queue without consumers. */
export function Takers({ queue, none }: CellProps & { readonly none?: string }): JSX.Element {
  if (queue.stream === undefined) return <ConsumerCount value={queue.consumers} {...(none && { none })} />;
  const { readers = null } = queue.stream;
  return readers === null ? <Count value={null} /> : <>{countText(readers, 'reader')}</>;
}
