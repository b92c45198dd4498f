import type { JSX } from 'preact';

import type { ConnectionView } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { Loaded } from '../parts/loaded.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { clientsShown, identityColumn, rateColumn } from './client-columns.tsx';
import { reaches } from './reaches.ts';

interface Producer extends ConnectionView {
  readonly perSecond: number;
}

const columns: readonly Column<Producer>[] = [
  identityColumn,
  { key: 'node', title: 'Node', value: ({ node }) => node },
  rateColumn('In/s', ({ perSecond }) => perSecond),
];

interface ProducersProps {
  readonly destination: string;
  /** The topics whose messages the destination receives. */
  readonly topics?: string | null;
}

/** Shows the connected clients that send to a destination now, the busiest first. */
export function Producers({ destination, topics = null }: ProducersProps): JSX.Element {
  const resource = useResource<readonly ConnectionView[]>('api/v1/connections');
  const targets = topics === null ? destination : `${destination},${topics}`;
  const asProducer = (connection: ConnectionView): readonly Producer[] => {
    const rates = connection.sendsTo?.filter((one) => reaches(one.destination, targets)) ?? [];
    return rates.length === 0 ? [] : [{ ...connection, perSecond: rates.reduce((sum, one) => sum + one.perSecond, 0) }];
  };
  return (
    <section>
      <h2>Producers</h2>
      <Loaded resource={resource} what="the connections">
        {(connections) => (
          <Table
            label={`Producers of ${destination}`}
            columns={columns}
            items={connections.flatMap(asProducer)}
            idOf={({ id }) => id}
            sort={{ key: 'In/s', isDescending: true }}
            foldsAfter={clientsShown}
            none="No connected client has sent to it in the last seconds."
          />
        )}
      </Loaded>
    </section>
  );
}
