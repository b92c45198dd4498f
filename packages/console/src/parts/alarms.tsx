import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { Alarm } from '@lockstep/admin/types';

import { groupAlarms } from '../alarm-groups.ts';
import type { AlarmGroup } from '../alarm-groups.ts';
import { virtualHostOf, subjectsOf } from '../alarm-subjects.ts';
import { seesBroker } from '../console-session.ts';
import { listText, numberText, timeText } from '../format.ts';
import { alarmsFeed, hostOfAlarms } from '../standing.ts';
import { currentHost, hasHosts, hostHref } from '../virtual-host.ts';
import { Loaded } from './loaded.tsx';
import { hasOwnBackticks, Sentence } from './sentence.tsx';

/** Returns the alarms that concern a virtual host. */
export function alarmsOfHost(host: string): readonly Alarm[] {
  const all = alarmsFeed.value.known.value.value ?? [];
  return all.filter((alarm) => virtualHostOf(alarm, hostOfAlarms()) === host);
}

/** Shows the alarms of all nodes. */
export function Alarms(): JSX.Element {
  const resource = alarmsFeed.value.known.value;
  const isCertain = resource.error === null && !resource.isLate && resource.missing.length === 0;
  return (
    <Loaded resource={resource} what="the alarms">
      {(alarms) => (alarms.length === 0 ? isCertain && <p class="quiet">No alarms.</p> : <AlarmList alarms={alarms} />)}
    </Loaded>
  );
}

/** Further alarms are shown on request, because one cause can raise an alarm for each of many queues. */
const shownMax = 4;

/** Shows alarms with their remedies, the most severe first. */
export function AlarmList({ alarms }: { readonly alarms: readonly Alarm[] }): JSX.Element | null {
  const [showsAll, setShowsAll] = useState(false);
  const groups = groupAlarms(alarms);
  if (groups.length === 0) return null;
  return (
    <div class="alarms">
      <ul aria-label="Alarms">
        {groups.slice(0, showsAll ? undefined : shownMax).map((alarm) => (
          <AlarmItem key={`${alarm.node} ${alarm.code} ${alarm.about}`} alarm={alarm} />
        ))}
      </ul>
      {groups.length > shownMax && (
        <button type="button" class="link" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? `Show only ${shownMax} alarms` : `Show all ${numberText(groups.length)} alarms`}
        </button>
      )}
    </div>
  );
}

function AlarmItem({ alarm }: { readonly alarm: AlarmGroup }): JSX.Element {
  const { severity, reason, remedy, nodes, sinceMs } = alarm;
  // A command in the remedy can contain the name of the alarm's destination, which a client has chosen. A backtick in
  // that name would break the markup, so the remedy is then shown as plain text.
  const hasMarkup = alarm.about?.includes('`') !== true;
  const hasCode = hasOwnBackticks(reason, [alarm.about, alarm.queues]);
  return (
    <li class={severity}>
      <Sentence text={reason} hasLead hasCode={hasCode} /> <Sentence text={remedy} hasMarkup={hasMarkup} />
      <div class="subjects">
        {subjectsOf(alarm, hostOfAlarms())
          .filter(({ host }) => host !== null || seesBroker())
          .map(({ text, host, hash }) => (
            <a key={`${host} ${hash}`} href={hostHref(host ?? currentHost, hash)}>
              {host !== null && hasHosts() ? `${text} in ${host}` : text}
            </a>
          ))}
        <small>
          {nodes.length === 1 ? 'node' : 'nodes'} {listText(nodes)}, since {timeText(sinceMs)}
        </small>
      </div>
    </li>
  );
}
