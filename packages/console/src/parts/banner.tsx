import type { JSX } from 'preact';

import { countText, timeText } from '../format.ts';
import { consoleUrls } from '../other-consoles.ts';
import { route } from '../route.ts';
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
  return (
    <p>
      <strong>This node has not answered since {timeText(sinceMs).slice(11)}.</strong> The page shows old data, and
      continues automatically when the node is back.
      <OtherConsoles />
    </p>
  );
}

/** Links to the same page at the other nodes. */
function OtherConsoles(): JSX.Element | null {
  const { node, members = [] } = brokerStatus.value ?? {};
  const others = members.filter(({ id, role }) => id !== node && role !== 'witness');
  if (others.length === 0) return null;
  const { page, name } = route.value;
  // The query names the virtual host. Another host may have a queue of the same name.
  const place = `${location.search}#/${page}${name === '' ? '' : `/${encodeURIComponent(name)}`}`;
  return (
    <span>
      {' '}
      You can also open the console at{' '}
      {others.map(({ id }, i) => {
        const url = consoleUrls.value.get(id);
        return (
          <span key={id}>
            {i > 0 && (i === others.length - 1 ? ' or ' : ', ')}
            {url === undefined ? `node ${id}` : <a href={url + place}>node {id}</a>}
          </span>
        );
      })}
      .
    </span>
  );
}

function Starting({ problem: { sinceMs } }: ProblemProps): JSX.Element {
  return (
    <p>
      <strong>This node has been starting since {timeText(sinceMs).slice(11)}.</strong> The more data it has, the longer
      this takes. The page continues automatically.
      <OtherConsoles />
    </p>
  );
}

function NoMaster({ problem: { sinceMs } }: ProblemProps): JSX.Element {
  const waiting = brokerStatus.value?.waiting;
  const remedy = alarmsFeed.value.known.value.value?.find(({ code }) => code === 'no-majority')?.remedy;
  const clients =
    waiting === undefined || waiting.clients === 0
      ? ''
      : ` ${countText(waiting.clients, 'client')} of this node must wait.`;
  return (
    <p>
      <strong>
        Node {brokerStatus.value?.node} has had no connection to a master since {timeText(sinceMs).slice(11)}.
      </strong>{' '}
      {remedy !== undefined && <Sentence text={remedy} hasMarkup />} Nothing can be changed, and the lists show only
      what this node knows.{clients} The page continues automatically when there is a master.
      <OtherConsoles />
    </p>
  );
}
