import type { JSX } from 'preact';

import { isNamedTopic } from '@lockstep/kernel';

import { useActions } from '../console-session.ts';
import { Explain } from '../parts/explain.tsx';
import { Policy } from '../parts/policy.tsx';
import { publish } from '../parts/publish.tsx';
import { RetainedMessages } from './queue/stream.tsx';
import { shortName } from './queue-cells.tsx';
import { Subscribers } from './subscribers.tsx';
import { MissedMessages } from './topic-drops.tsx';

/** The page of a topic: its subscribers and their backlogs. */
export function TopicPage({ topic }: { readonly topic: string }): JSX.Element {
  const may = useActions(topic);
  return (
    <>
      <div class="head">
        <h1>{shortName(topic)}</h1>
        <span class="quiet">topic</span>
        {!/[*>]/.test(topic) && may.includes('write') && (
          <button type="button" class="last" onClick={() => publish(topic)}>
            Send…
          </button>
        )}
      </div>
      <Explain subject={topic} />
      <Subscribers destination={topic} />
      {isNamedTopic(topic) && <RetainedMessages topic={topic} mayRead={may.includes('read')} />}
      <MissedMessages isShown={(name) => name === topic} />
      <Policy destination={topic} />
    </>
  );
}
