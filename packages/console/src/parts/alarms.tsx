import type { JSX } from 'preact';

import type { Alarm } from '@lockstep/admin/types';
import { hasHostMark, hostOf, kindOf, plainName } from '@lockstep/kernel';

import { timeText } from '../format.ts';
import { destinationHref } from '../route.ts';
import { alarmsFeed } from '../standing.ts';
import { Loaded } from './loaded.tsx';
import { Sentence } from './sentence.tsx';
import { hostHref } from '../virtual-host.ts';

/** Shows the alarms of all nodes with their remedies, the most severe first. */
export function Alarms(): JSX.Element {
  const resource = alarmsFeed.known.value;
  const isCertain = resource.error === null && !resource.isLate && resource.missing.length === 0;
  return (
    <Loaded resource={resource} what="the alarms">
      {(alarms) =>
        alarms.length === 0 ? (
          isCertain && <p class="quiet">No alarms.</p>
        ) : (
          <ul class="alarms" aria-label="Alarms">
            {alarms
              .toSorted((a, b) => severityRank(b) - severityRank(a) || b.sinceMs - a.sinceMs)
              .map((alarm) => (
                <AlarmItem key={`${alarm.node} ${alarm.code} ${alarm.about}`} alarm={alarm} />
              ))}
          </ul>
        )
      }
    </Loaded>
  );
}

function AlarmItem({ alarm }: { readonly alarm: Alarm }): JSX.Element {
  const { severity, about, reason, remedy, node, sinceMs } = alarm;
  return (
    <li class={severity}>
      <b>
        <Sentence text={reason} />
      </b>{' '}
      <Sentence text={remedy} />{' '}
      <small>
        node {node}, since {timeText(sinceMs)}
        {about !== null && kindOf(about) !== null && (
          <>
            {' · '}
            <a
              href={
                hasHostMark(about) ? hostHref(hostOf(about), destinationHref(plainName(about))) : destinationHref(about)
              }
            >
              {about}
            </a>
          </>
        )}
      </small>
    </li>
  );
}

function severityRank({ severity }: Alarm): number {
  return severity === 'critical' ? 1 : 0;
}
