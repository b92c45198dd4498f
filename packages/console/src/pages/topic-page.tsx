import type { JSX } from 'preact';

import type { Page, TopicView } from '@lockstep/admin/types';
import { isNamedTopic } from '@lockstep/kernel';

import { useResource } from '../api/polled-resource.ts';
import { useActions } from '../console-session.ts';
import { numberText, rateText } from '../format.ts';
import { Explain } from '../parts/explain.tsx';
import { Figures } from '../parts/facts.tsx';
import { HostTag } from '../parts/host-tag.tsx';
import { Policy } from '../parts/policy.tsx';
import { publish } from '../parts/publish.tsx';
import { Producers } from './producers.tsx';
import { RetainedMessages } from './queue/stream.tsx';
import { shortName } from './queue-cells.tsx';
import { Subscribers } from './subscribers.tsx';
import { MissedMessages } from './topic-drops.tsx';

/** The page of a topic: its subscribers and their backlogs. */
export function TopicPage({ topic }: { readonly topic: string }): JSX.Element {
  const isOneTopic = !/[*>]/.test(topic);
  return (
    <>
      <div class="head">
        <h1>{shortName(topic)}</h1>
        <span class="tag">topic</span>
        <HostTag />
        {isOneTopic && <SendButton topic={topic} />}
      </div>
      <Explain subject={topic} />
      <TopicFigures topic={topic} />
      <div class="columns clients">
        <Subscribers destination={topic} />
        <Producers destination={topic} />
      </div>
      {isOneTopic && isNamedTopic(topic) && <RetainedMessages topic={topic} />}
      <MissedMessages isShown={(name) => name === topic} />
      <Policy destination={topic} />
    </>
  );
}

/**
 * The page of a pattern must not use this button, because the node cannot be asked what the user may do with a pattern.
 */
function SendButton({ topic }: { readonly topic: string }): JSX.Element | null {
  if (!useActions(topic).includes('write')) return null;
  return (
    <button type="button" class="last" onClick={() => publish(topic)}>
      Send…
    </button>
  );
}

/**
 * Only topics with subscribers or collecting queues have figures. While the node does not answer, the figures are hidden, and the other
 * parts of the page show the error.
 */
function TopicFigures({ topic }: { readonly topic: string }): JSX.Element | null {
  const { value, error, isLate } = useResource<Page<TopicView>>(`api/v1/topics?search=${encodeURIComponent(topic)}`);
  const found = value?.items.find(({ name }) => name === topic);
  if (found === undefined || error !== null || isLate) return null;
  const { inPerSecond = 0, outPerSecond = 0, consumers, queues = 0, waitingMessages, queuedMessages = 0 } = found;
  return (
    <Figures
      figures={[
        { name: 'In', value: rateText(inPerSecond), note: '/s' },
        { name: 'Out', value: rateText(outPerSecond), note: '/s' },
        { name: 'Subscribers', value: numberText(consumers) },
        { name: 'Queues', value: numberText(queues) },
        { name: 'Waiting', value: numberText(waitingMessages + queuedMessages) },
      ]}
    />
  );
}
