import type { JSX } from 'preact';

import type { DestinationAction, QueueAdminView, QueueSample } from '@lockstep/admin/types';
import {
  isDefaultDeadLetterQueue,
  isForwardQueue,
  isNamedQueue,
  isTemporaryQueue,
  resemblesDeadLetterQueue,
} from '@lockstep/kernel';

import { useResource } from '../../api/polled-resource.ts';
import { useActions } from '../../console-session.ts';
import { bytesText, changeText, durationText, numberText, rateText } from '../../format.ts';
import { Explain } from '../../parts/explain.tsx';
import { Figures } from '../../parts/facts.tsx';
import { HistoryCharts } from '../../parts/history-charts.tsx';
import { HostTag } from '../../parts/host-tag.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { Policy } from '../../parts/policy.tsx';
import { publish } from '../../parts/publish.tsx';
import { destinationHref } from '../../route.ts';
import { Producers } from '../producers.tsx';
import { failuresText, shortName } from '../queue-cells.tsx';
import { Subscribers } from '../subscribers.tsx';
import { Account } from './account.tsx';
import {
  confirmMove,
  confirmPause,
  confirmPurge,
  queuePath,
  confirmDelete,
  resumeQueue,
  confirmRetry,
} from './actions.tsx';
import { Messages } from './messages.tsx';
import { StreamFigures } from './stream.tsx';

type Past = Pick<QueueSample, 'depth' | 'consumers'> &
  Pick<QueueAdminView, `${'in' | 'out' | 'consumed' | 'destroyed'}PerSecond`>;

const charts = [
  { title: 'Messages in the queue', lines: { messages: (past: Past) => past.depth } },
  {
    title: 'Messages per second',
    lines: {
      in: (past: Past) => past.inPerSecond,
      consumed: (past: Past) => past.consumedPerSecond,
      destroyed: (past: Past) => past.destroyedPerSecond,
    },
  },
  { title: 'Number of consumers', lines: { consumers: (past: Past) => past.consumers } },
];

const streamCharts = [
  { title: 'Messages in the stream', lines: { messages: (past: Past) => past.depth } },
  { title: 'Messages per second', lines: { in: (past: Past) => past.inPerSecond } },
];

/**
 * The page of a queue or durable subscription. It begins with what an incident needs: the reasons for its state, its
 * figures, and its clients.
 */
export function QueuePage({ queue }: { readonly queue: string }): JSX.Element {
  const known = useResource<QueueAdminView>(queuePath(queue), 1000);
  const { value, atMs } = known;
  const may = useActions(queue);
  const isStream = value?.stream !== undefined;
  const isUnknown = known.error?.status === 404;
  // Operators open the page of a dead letter queue to see the errors of its messages.
  const hasDeadLetters = isDefaultDeadLetterQueue(queue) || resemblesDeadLetterQueue(queue);
  const messages = may.includes('read') && (
    <Messages queue={queue} mayManage={may.includes('manage')} isStream={isStream} />
  );
  return (
    <>
      <div class="head">
        <h1>{shortName(queue)}</h1>
        {isStream && <span class="tag">stream</span>}
        {value?.paused === true && <span class="tag warn">paused</span>}
        <HostTag />
        {value !== null && <Actions queue={value} may={may} />}
        {isUnknown && isNamedQueue(queue) && may.includes('write') && (
          <button type="button" class="last" onClick={() => publish(queue)}>
            Send…
          </button>
        )}
      </div>
      <Explain subject={queue} isConsumed={(value?.consumedPerSecond ?? 0) > 0} />
      <Loaded resource={known} what="the queue">
        {(now) => (isStream ? <StreamFigures queue={now} /> : <QueueFigures queue={now} />)}
      </Loaded>
      {value !== null && (
        <>
          {hasDeadLetters && messages}
          <div class="columns clients">
            <Subscribers destination={queue} isStream={isStream} />
            <Producers destination={queue} topics={value.topic} />
          </div>
          <HistoryCharts
            key={isStream}
            path={`${queuePath(queue)}/history`}
            now={value.confirmed ? { ...value, atMs } : null}
            charts={isStream ? streamCharts : charts}
          />
          {!hasDeadLetters && messages}
        </>
      )}
      <div class="columns">
        {value !== null && <Account queue={value} />}
        <Policy destination={queue} />
      </div>
    </>
  );
}

function Actions({
  queue,
  may,
}: {
  readonly queue: QueueAdminView;
  readonly may: readonly DestinationAction[];
}): JSX.Element {
  const { name, paused } = queue;
  return (
    <div class="actions">
      {may.includes('write') && (isNamedQueue(name) || isTemporaryQueue(name)) && (
        <button type="button" onClick={() => publish(name)}>
          Send…
        </button>
      )}
      {may.includes('manage') && (
        <>
          <button type="button" onClick={() => (paused ? void resumeQueue(queue) : confirmPause(queue))}>
            {paused ? 'Resume' : 'Pause…'}
          </button>
          {!isForwardQueue(name) && (
            <button type="button" onClick={() => confirmMove(queue)}>
              Move…
            </button>
          )}
          <button type="button" onClick={() => confirmRetry(name)}>
            Retry dead letters…
          </button>
          <button type="button" class="danger" onClick={() => confirmPurge(queue)}>
            Purge…
          </button>
        </>
      )}
      {may.includes('end') && (
        <button type="button" class="danger" onClick={() => confirmDelete(queue)}>
          Delete…
        </button>
      )}
    </div>
  );
}

function QueueFigures({ queue }: { readonly queue: QueueAdminView }): JSX.Element {
  const { depth, bytes, ready, unsettled, consumers, topic, inPerSecond, outPerSecond, destroyedPerSecond } = queue;
  const { oldestAgeMs = null, delayed = 0, recentFailures } = queue;
  const growth = inPerSecond - outPerSecond;
  // Only the master knows the consumers.
  const ofMaster = (count: number): string => (queue.confirmed ? numberText(count) : '–');
  const failures =
    recentFailures === undefined
      ? { value: ofMaster(0) }
      : { value: failuresText(recentFailures), note: `in ${durationText(recentFailures.spanMs)}` };
  return (
    <>
      <Figures
        figures={[
          {
            name: 'Messages',
            value: numberText(depth),
            ...(growth === 0 ? {} : { note: `${changeText(growth)}/s` }),
          },
          { name: 'Oldest', value: oldestAgeMs === null ? '–' : durationText(oldestAgeMs) },
          { name: 'In', value: rateText(inPerSecond), note: '/s' },
          {
            name: 'Out',
            value: rateText(outPerSecond),
            note: destroyedPerSecond === 0 ? '/s' : `/s, ${rateText(destroyedPerSecond)} destroyed`,
          },
          { name: 'Ready', value: ofMaster(Math.max(0, ready - delayed)) },
          { name: 'Delayed', value: numberText(delayed) },
          { name: 'Unacked', value: ofMaster(unsettled) },
          { name: 'Failed', ...failures },
          { name: 'Consumers', value: ofMaster(consumers) },
          { name: 'Size', value: bytesText(bytes) },
        ]}
      />
      {topic !== null && (
        <p>
          Receives the messages of{' '}
          {topic.split(',').map((one, i) => (
            <span key={one}>
              {i > 0 && ', '}
              <a href={destinationHref(one)}>{one}</a>
            </span>
          ))}
          .
        </p>
      )}
    </>
  );
}
