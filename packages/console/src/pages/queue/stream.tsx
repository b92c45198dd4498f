import type { JSX } from 'preact';

import type { Page, QueueRow } from '@lockstep/admin/types';
import { retainedQueueName } from '@lockstep/kernel';

import { useResource } from '../../api/polled-resource.ts';
import { useActions } from '../../console-session.ts';
import { bytesText, countText, durationText, listText, numberText, rateText, timeText } from '../../format.ts';
import { Figures } from '../../parts/facts.tsx';
import { Messages } from './messages.tsx';

const timeUnits = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

function limitText(ms: number): string {
  const [unit, length] = timeUnits.find(([, one]) => ms % one === 0) ?? ['second', 1000];
  return countText(ms / length, unit);
}

/** The size, the age and the limits of a stream. */
export function StreamFigures({ queue }: { readonly queue: QueueRow }): JSX.Element {
  const { depth, bytes, inPerSecond, oldestAgeMs = null } = queue;
  const { oldestMs, firstOffset, lastOffset, retain, retainForMs, retainBytes, readers, lag } = queue.stream!;
  const limits = [
    ...(retain > 0 ? [countText(retain, 'message')] : []),
    ...(retainForMs > 0 ? [limitText(retainForMs)] : []),
    ...(retainBytes > 0 ? [bytesText(retainBytes)] : []),
  ];
  return (
    <>
      <Figures
        figures={[
          { name: 'Messages', value: numberText(depth) },
          { name: 'Readers', value: readers === undefined ? '–' : numberText(readers) },
          { name: 'Largest lag', value: lag === undefined || readers === 0 ? '–' : numberText(lag) },
          { name: 'Size', value: bytesText(bytes) },
          { name: 'In', value: rateText(inPerSecond), note: '/s' },
          { name: 'Oldest', value: oldestAgeMs === null ? '–' : durationText(oldestAgeMs) },
          { name: 'First offset', value: String(firstOffset ?? '–') },
          { name: 'Last offset', value: String(lastOffset ?? '–') },
        ]}
      />
      <p>
        {limits.length === 0 ? 'This stream has no limit.' : `This stream keeps at most ${listText(limits)}.`}
        {oldestMs !== null && ` It begins at ${timeText(oldestMs)}.`}
      </p>
    </>
  );
}

/** The retained messages of a topic, if it has any. */
export function RetainedMessages({ topic }: { readonly topic: string }): JSX.Element | null {
  const queue = retainedQueueName(topic);
  const mayRead = useActions(topic).includes('read');
  const { value: found } = useResource<Page<QueueRow>>(
    `api/v1/queues?limit=1&sort=name&search=${encodeURIComponent(queue)}`,
  );
  const stream = found?.items.find(({ name }) => name === queue);
  if (stream?.stream === undefined) return null;
  return (
    <>
      <section>
        <h2>Retained messages</h2>
        <StreamFigures queue={stream} />
      </section>
      {mayRead && <Messages queue={queue} isStream mayManage={false} />}
    </>
  );
}
