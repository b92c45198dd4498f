import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { PolicyInForce } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { Loaded } from './loaded.tsx';
import { Table } from './table.tsx';
import type { Column } from './table.tsx';

const columns: readonly Column<PolicyInForce['keys'][number]>[] = [
  { key: 'key', title: 'Key', cell: ({ key }) => key },
  { key: 'value', title: 'Value', cell: ({ text, entry }) => (entry === null ? text : <strong>{text}</strong>) },
  {
    key: 'from',
    title: 'From',
    cell: ({ entry }) =>
      entry === null ? <span class="quiet">default</span> : `entry ${entry.number}: ${entry.match}`,
  },
];

/** The policy in force for a queue or topic, key by key. The defaults are shown on request. */
export function Policy({ destination }: { readonly destination: string }): JSX.Element {
  const resource = useResource<PolicyInForce>(`api/v1/policy?destination=${encodeURIComponent(destination)}`, 5000);
  const [showsDefaults, setShowsDefaults] = useState(false);
  return (
    <section class="lines">
      <h2>Policy</h2>
      <Loaded resource={resource} what="the policy">
        {({ keys }) => (
          <Table
            label="Policy"
            columns={columns}
            items={keys.filter(({ entry }) => showsDefaults || entry !== null)}
            idOf={(_, index) => String(index)}
            none="All keys have their defaults."
          />
        )}
      </Loaded>
      <button
        type="button"
        class="link more"
        aria-expanded={showsDefaults}
        onClick={() => setShowsDefaults(!showsDefaults)}
      >
        {showsDefaults ? 'Hide the defaults' : 'Show the defaults'}
      </button>
    </section>
  );
}
