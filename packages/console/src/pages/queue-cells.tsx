import type { JSX } from 'preact';

import type { QueueStatus } from '@lockstep/admin/types';
import { bareName, isDurableQueue, isNamedDestination } from '@lockstep/kernel';

import { changeText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import type { Column } from '../parts/table.tsx';
import { destinationHref } from '../route.ts';
import { knowsConsumers } from '../standing.ts';

interface CellProps {
  readonly queue: QueueStatus;
}

/** Returns incoming minus outgoing messages per second. */
export function growthOf({ inPerSecond, outPerSecond }: QueueStatus): number {
  return inPerSecond - outPerSecond;
}

export const growthColumn: Column<QueueStatus> = {
  key: 'growth',
  title: 'Growth/s',
  isNumber: true,
  value: growthOf,
  cell: (queue) => {
    const growth = growthOf(queue);
    const text = changeText(growth);
    if (text === '0') return <span class="quiet">0</span>;
    return <span class={growth > 0 ? 'grows' : 'shrinks'}>{text}</span>;
  },
};

/** Shortens `/queue/orders` to `orders`. */
export function shortName(destination: string): string {
  return isNamedDestination(destination) || isDurableQueue(destination) ? bareName(destination) : destination;
}

export function QueueName({ queue: { name, paused, stream } }: CellProps): JSX.Element {
  return (
    <>
      <a href={destinationHref(name)} title={name}>
        {shortName(name)}
      </a>
      {stream !== undefined && <span class="tag">stream</span>}
      {paused && <span class="tag warn">paused</span>}
    </>
  );
}

/** A figure about consumers, which is unknown without a master. `none`: a warning in the place of 0. */
export function ConsumerCount({ value, none }: { readonly value: number; readonly none?: string }): JSX.Element {
  if (!knowsConsumers.value) return <Count value={null} />;
  return value === 0 && none !== undefined ? <span class="warn">{none}</span> : <Count value={value} />;
}
