import type { JSX } from 'preact';

import type { ConnectionView, Page } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { Loaded } from '../parts/loaded.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { clientsShown, identityColumn, sendRateColumn } from './client-columns.tsx';
import { reaches } from './reaches.ts';

interface Producer extends ConnectionView {
  readonly perSecond: number;
  /** Whether its SENDs to this destination wait. */
  readonly waits: boolean;
}

const columns: readonly Column<Producer>[] = [
  identityColumn,
  { key: 'node', title: 'Node', value: ({ node }) => node },
  sendRateColumn(
    ({ perSecond }) => perSecond,
    ({ waits }) => waits,
  ),
];

interface ProducersProps {
  readonly destination: string;
  /** The topics whose messages the destination receives. */
  readonly topics?: string | null;
}

/** Shows the clients that send to a destination now, or wait to do so, the busiest first. */
export function Producers({ destination, topics = null }: ProducersProps): JSX.Element {
  const resource = useResource<readonly ConnectionView[]>('api/v1/connections');
  const ended = useResource<Page<ConnectionView>>('api/v1/connections?ended=true&limit=1000');
  const endedProducers = ended.value?.items.filter(({ isEnded }) => isEnded === true) ?? [];
  const targets = topics === null ? destination : `${destination},${topics}`;
  const asProducer = (connection: ConnectionView): readonly Producer[] => {
    const rates = connection.sendsTo?.filter((one) => reaches(one.destination, targets)) ?? [];
    const waits = connection.waitsFor?.some((one) => reaches(one, targets)) === true;
    const perSecond = rates.reduce((sum, one) => sum + one.perSecond, 0);
    return rates.length === 0 && !waits ? [] : [{ ...connection, perSecond, waits }];
  };
  return (
    <section>
      <h2>Producers</h2>
      <Loaded resource={resource} what="the connections">
        {(connections) => (
          <Table
            label={`Producers of ${destination}`}
            columns={columns}
            items={[...connections, ...endedProducers].flatMap(asProducer)}
            idOf={({ id }) => id}
            sort={{ key: 'In/s', isDescending: true }}
            foldsAfter={clientsShown}
            none="No client has sent to it in the last seconds."
          />
        )}
      </Loaded>
    </section>
  );
}
