import type { Broker } from '@lockstep/core';
import { defaultHost } from '@lockstep/kernel';

import { formatByteCount } from '../explain/wording.ts';
import type { AlarmCondition } from './types.ts';

/** Lockstep's client leaves a silent node after 20 s, and then needs some time to repeat its SENDs at another node. */
const windowMsMin = 30_000;
/** The advised limit leaves room for a rate that is higher by this factor. */
const rateMargin = 1.25;

/** Warns of each virtual host whose duplicate ids come faster than the broker can remember them. */
export function duplicateAlarms(broker: Broker): readonly AlarmCondition[] {
  return broker.isMaster ? [...findShortWindows(broker), ...findSlowedHosts(broker)] : [];
}

function findSlowedHosts({ edge }: Broker): readonly AlarmCondition[] {
  return edge.listSlowedHosts().map(({ host, idsPerSecond }) => ({
    code: 'duplicate-window',
    severity: 'warning',
    about: host === defaultHost ? null : host,
    reason: `producers are slowed to ${idsPerSecond} SENDs with a duplicate id a second, because the ids of a minute must fit into a fifth of the master's memory`,
    remedy: 'give the nodes more memory (limits.processBytes), or set duplicates.ids to accept a shorter window',
  }));
}

/** Finds the hosts that forget duplicate ids before a client can repeat its SENDs after a fail-over. */
function findShortWindows({ status, replica }: Broker): readonly AlarmCondition[] {
  const { duplicateIds } = replica.state;
  return status.fullIdHistories
    .filter(({ windowMs }) => windowMs < windowMsMin)
    .map(({ host, windowMs, idsPerSecond }) => {
      const { idsMax, ageMs } = duplicateIds.limits;
      const ids = roundUp((rateMargin * idsPerSecond * windowMsMin) / 1000);
      const memory = formatByteCount(Math.ceil(ids * duplicateIds.bytesPerId));
      const age = ageMs < windowMsMin ? ` and duplicates.age to ${windowMsMin / 1000}s` : '';
      return {
        code: 'duplicate-window',
        severity: 'warning',
        about: host === defaultHost ? null : host,
        reason: `a repeated SEND is recognised for only ${Math.floor(windowMs / 1000)} s, because ${Math.ceil(idsPerSecond)} new ids a second push older ones out of duplicates.ids (${idsMax}); if a node falls silent, the SENDs that its clients repeat can be stored twice`,
        remedy: `raise duplicates.ids to ${ids}${age} on all nodes, and restart one after the other; these ids take about ${memory} of each node's memory`,
      };
    });
}

/** Rounds up to two significant digits. */
function roundUp(count: number): number {
  const step = 10 ** Math.max(0, Math.floor(Math.log10(count)) - 1);
  return Math.ceil(count / step) * step;
}
