import type { JSX } from 'preact';

import type { ScheduleView } from '@lockstep/admin/types';

import { ask } from '../api/ask.ts';
import { useResource } from '../api/polled-resource.ts';
import { countText, numberText, timeText } from '../format.ts';
import { openDialog } from '../parts/dialog.tsx';
import { HostTag } from '../parts/host-tag.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { isFound, Search } from '../parts/search.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { destinationHref } from '../route.ts';

function nameOf({ name, id }: ScheduleView): string {
  return name || `no. ${id}`;
}

function remove(schedule: ScheduleView): void {
  const again = schedule.name === '' ? '' : ' A program that defines it at each start will create it again.';
  openDialog({
    title: `Remove the schedule ${nameOf(schedule)}`,
    text: `It sends no more messages to ${schedule.destination}.${again}`,
    action: 'Remove it',
    isDangerous: true,
    carryOut: async () => {
      await ask('DELETE', `api/v1/jobs/${schedule.id}`);
      return `The schedule ${nameOf(schedule)} is removed.`;
    },
  });
}

const units = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1000],
] as const;

/** `0 9 * * *`, `every 90 min`, `once`. A period is not rounded. */
function timesText({ cron, periodMs, repeat }: ScheduleView): string {
  const [unit, unitMs] = units.find(([, ms]) => periodMs % ms === 0) ?? ['ms', 1];
  const times = repeat === null ? '' : `, ${countText(repeat + 1, 'time')}`;
  const period = repeat === 0 ? '' : `every ${numberText(periodMs / unitMs)} ${unit}${times}`;
  return [cron, period].filter(Boolean).join(', ') || 'once';
}

const columns: readonly Column<ScheduleView>[] = [
  {
    key: 'name',
    title: 'Name',
    isWide: true,
    value: nameOf,
    cell: (one) => one.name || <span class="quiet">{nameOf(one)}</span>,
  },
  {
    key: 'destination',
    title: 'Destination',
    isWide: true,
    value: ({ destination }) => destination,
    cell: ({ destination }) =>
      destination.includes(',') ? destination : <a href={destinationHref(destination)}>{destination}</a>,
  },
  { key: 'times', title: 'Runs', isMinor: true, value: timesText, cell: timesText },
  {
    key: 'zone',
    title: 'Time zone',
    isMinor: true,
    value: ({ timeZone }) => timeZone,
    cell: ({ timeZone }) => timeZone || '–',
  },
  {
    key: 'next',
    title: 'Next run (your time)',
    value: ({ nextMs }) => nextMs ?? 0,
    cell: ({ nextMs }) => (nextMs === null ? 'now' : timeText(nextMs)),
  },
  {
    key: 'remove',
    title: 'Actions',
    isNumber: true,
    cell: (one) => (
      <button type="button" aria-label={`Remove… ${nameOf(one)}`} onClick={() => remove(one)}>
        Remove…
      </button>
    ),
  },
];

/** Shows the schedules of the virtual host. */
export function SchedulesPage(): JSX.Element {
  const resource = useResource<readonly ScheduleView[]>('api/v1/jobs', 5000);
  const { value } = resource;
  return (
    <>
      <div class="head">
        <h1>Schedules</h1>
        <HostTag />
        <Search label="Search schedules" />
        {value !== null && <span class="quiet">{countText(value.length, 'schedule')}</span>}
      </div>
      <Loaded resource={resource} what="the schedules">
        {(schedules) => (
          <Table
            label="Schedules"
            columns={columns}
            items={schedules.filter((one) => isFound(nameOf(one), one.destination))}
            idOf={({ id }) => id}
            sort={{ key: 'name', isDescending: false }}
            none={schedules.length > 0 ? 'No schedule matches.' : 'There are no schedules.'}
          />
        )}
      </Loaded>
    </>
  );
}
