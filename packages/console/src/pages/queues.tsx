import type { JSX } from 'preact';

import type { QueueStatus } from '@lockstep/admin/types';
import { queueNamed } from '@lockstep/kernel';

import { administersHost } from '../console-session.ts';
import { bytesText, rateText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import type { Column } from '../parts/table.tsx';
import { ConsumerCount, growthColumn, QueueName } from './queue-cells.tsx';
import { QueuePages } from './queue-pages.tsx';
import { confirmRetryAll } from './queue/actions.tsx';

const columns: readonly Column<QueueStatus>[] = [
  {
    key: 'name',
    title: 'Queue',
    isWide: true,
    value: ({ name }) => name,
    cell: (queue) => <QueueName queue={queue} />,
  },
  {
    key: 'depth',
    title: 'Messages',
    isNumber: true,
    value: ({ depth }) => depth,
    cell: ({ depth }) => <Count value={depth} />,
  },
  {
    key: 'inPerSecond',
    title: 'In/s',
    isNumber: true,
    value: ({ inPerSecond }) => inPerSecond,
    cell: ({ inPerSecond }) => <Count value={inPerSecond} text={rateText(inPerSecond)} />,
  },
  {
    key: 'outPerSecond',
    title: 'Out/s',
    isNumber: true,
    value: ({ outPerSecond }) => outPerSecond,
    cell: ({ outPerSecond }) => <Count value={outPerSecond} text={rateText(outPerSecond)} />,
  },
  {
    key: 'destroyed',
    title: 'Destroyed/s',
    isNumber: true,
    isMinor: true,
    cell: ({ destroyedPerSecond = 0 }) => <Count value={destroyedPerSecond} text={rateText(destroyedPerSecond)} />,
  },
  { ...growthColumn, isMinor: true },
  {
    key: 'bytes',
    title: 'Size',
    isNumber: true,
    isMinor: true,
    value: ({ bytes }) => bytes,
    cell: ({ bytes }) => <Count value={bytes} text={bytesText(bytes)} />,
  },
  {
    key: 'unsettled',
    title: 'Unacked',
    isNumber: true,
    value: ({ unsettled }) => unsettled,
    cell: ({ unsettled }) => <ConsumerCount value={unsettled} />,
  },
  {
    key: 'consumers',
    title: 'Consumers',
    isNumber: true,
    isMinor: true,
    value: ({ consumers }) => consumers,
    cell: ({ consumers }) => <ConsumerCount value={consumers} />,
  },
];

export function Queues(): JSX.Element {
  return (
    <QueuePages
      title="Queues"
      one="queue"
      // Without its first slash, the prefix is also the end of that of temporary queues.
      kind={queueNamed('').slice(1)}
      columns={columns}
      none="There are no queues yet. The first message or subscription creates one."
    >
      {administersHost() && (
        <button type="button" class="last" onClick={confirmRetryAll}>
          Retry all dead letters…
        </button>
      )}
    </QueuePages>
  );
}
