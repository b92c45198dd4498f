import type { JSX } from 'preact';

import { countText, listText, timeText } from '../format.ts';
import { alarmsFeed, brokerStatus, connectionProblem } from '../standing.ts';
import type { ConnectionProblem } from '../standing.ts';
import { Sentence } from './sentence.tsx';

const banners: Readonly<Record<ConnectionProblem['kind'], (props: ProblemProps) => JSX.Element>> = {
  silent: Silent,
  starting: Starting,
  'no-master': NoMaster,
};

interface ProblemProps {
  readonly problem: ConnectionProblem;
}

/** Warns that the page may be outdated, with the reason; otherwise shows nothing. */
export function Banner(): JSX.Element {
  const problem = connectionProblem.value;
  const Problem = problem === null ? null : banners[problem.kind];
  return (
    <div class="banner" role="alert">
      {problem !== null && Problem !== null && <Problem problem={problem} />}
    </div>
  );
}

function Silent({ problem: { sinceMs } }: ProblemProps): JSX.Element {
  const others =
    brokerStatus.value?.members.filter(({ id }) => id !== brokerStatus.value?.node).map(({ id }) => id) ?? [];
  return (
    <p>
      <strong>This node has not answered since {timeText(sinceMs).slice(11)}.</strong> The page shows old data, and
      continues automatically when the node is back.
      {others.length > 0 &&
        ` You can also open the console at ${others.length === 1 ? 'node' : 'nodes'} ${listText(others)}.`}
    </p>
  );
}

function Starting({ problem: { sinceMs } }: ProblemProps): JSX.Element {
  return (
    <p>
      <strong>This node has been starting since {timeText(sinceMs).slice(11)}.</strong> The more data it has, the longer
      this takes. The page continues automatically.
    </p>
  );
}

function NoMaster({ problem: { sinceMs } }: ProblemProps): JSX.Element {
  const waiting = brokerStatus.value?.waiting;
  const remedy = alarmsFeed.known.value.value?.find(({ code }) => code === 'no-majority')?.remedy;
  const clients =
    waiting === undefined || waiting.clients === 0
      ? ''
      : ` ${countText(waiting.clients, 'client')} of this node must wait.`;
  return (
    <p>
      <strong>
        Node {brokerStatus.value?.node} has had no connection to a master since {timeText(sinceMs).slice(11)}.
      </strong>{' '}
      {remedy !== undefined && <Sentence text={remedy} />} Nothing can be changed, and the lists show only what this
      node knows.{clients} The page continues automatically when there is a master.
    </p>
  );
}
