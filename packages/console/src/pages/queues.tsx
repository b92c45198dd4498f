import type { JSX } from 'preact';

import { queueNamed } from '@lockstep/kernel';

import { administersHost, seesBroker } from '../console-session.ts';
import { numberText, rateText } from '../format.ts';
import { AlarmList, alarmsOfHost } from '../parts/alarms.tsx';
import { Count } from '../parts/count.tsx';
import { publishToAnyQueue } from '../parts/publish.tsx';
import type { Column } from '../parts/table.tsx';
import { currentHost } from '../virtual-host.ts';
import {
  ConsumerCount,
  depthColumn,
  growthColumn,
  nameColumn,
  oldestColumn,
  sizeColumn,
  Takers,
} from './queue-cells.tsx';
import type { ListedQueue } from './queue-cells.tsx';
import { QueuePages, showsAllHosts } from './queue-pages.tsx';
import { confirmRetryAll } from './queue/actions.tsx';

const columns: readonly Column<ListedQueue>[] = [
  nameColumn,
  {
    key: 'policy',
    title: 'Policy',
    isMinor: true,
    isExtra: true,
    cell: ({ policyMatch }) =>
      policyMatch ? <span title={policyMatch}>{policyMatch}</span> : <span class="quiet">default</span>,
  },
  depthColumn,
  oldestColumn,
  { key: 'inPerSecond', title: 'In/s', isNumber: true, value: ({ inPerSecond }) => inPerSecond, format: rateText },
  { key: 'outPerSecond', title: 'Out/s', isNumber: true, value: ({ outPerSecond }) => outPerSecond, format: rateText },
  {
    key: 'destroyed',
    title: 'Destroyed/s',
    isNumber: true,
    isMinor: true,
    cell: ({ destroyedPerSecond }) => <Count value={destroyedPerSecond} format={rateText} />,
  },
  { ...growthColumn, isMinor: true },
  { ...sizeColumn, isMinor: true },
  {
    key: 'unsettled',
    title: 'Unacked',
    isNumber: true,
    value: ({ unsettled }) => unsettled,
    cell: ({ unsettled, stream }) => {
      if (stream === undefined) return <ConsumerCount value={unsettled} />;
      return stream.readers && stream.lag !== undefined ? `lag ${numberText(stream.lag)}` : <Count value={null} />;
    },
  },
  {
    key: 'consumers',
    title: 'Consumers',
    isNumber: true,
    value: ({ consumers }) => consumers,
    cell: (queue) => <Takers queue={queue} />,
  },
];

export function Queues(): JSX.Element {
  return (
    <>
      {/* A user who may not see the whole broker has no overview page, and gets the alarms here. */}
      {!seesBroker() && <AlarmList alarms={alarmsOfHost(currentHost)} />}
      <QueuePages
        title="Queues"
        one="queue"
        // Without its first slash, the prefix of queues also occurs in the names of temporary queues, so the list
        // includes those.
        kind={queueNamed('').slice(1)}
        columns={columns}
        none="There are no queues yet. The first message or subscription creates one."
      >
        {!showsAllHosts() && (
          <div class="actions">
            <button type="button" onClick={publishToAnyQueue}>
              Send a message…
            </button>
            {administersHost() && (
              <button type="button" onClick={confirmRetryAll}>
                Retry all dead letters…
              </button>
            )}
          </div>
        )}
      </QueuePages>
    </>
  );
}
