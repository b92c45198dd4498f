import type { BrokerView } from './broker-view.ts';
import { joinAncestors, sharedEnd } from './compare-logs.ts';
import type { Lineage } from './compare-logs.ts';
import type { OldLog } from './old-log.ts';

/** Call `log.loadBase` first. */
export function lineageOfLog({ head, replica }: OldLog): Lineage {
  const ancestors = joinAncestors(replica.state.recoveries.successions, head.ancestors);
  return { clusterId: head.clusterId, ancestors };
}

function descendsFrom({ ancestors }: Lineage, { clusterId }: Lineage): boolean {
  return ancestors.some((ancestor) => ancestor.clusterId === clusterId);
}

/** Whether a restore or a takeover has made the log's cluster from the one that runs. */
export function isDescendant(log: OldLog, broker: BrokerView): boolean {
  return descendsFrom(lineageOfLog(log), broker.lineage);
}

/**
 * An operator can restore a backup under another broker id, for a test. The log of that test broker begins like the
 * original's, so a comparison would take its test messages for lost ones. A log with another broker id therefore counts
 * only if the running broker was restored from that broker. Returns the reason for refusing the log, or null.
 */
export function refuseCopy(log: OldLog, broker: BrokerView): string | null {
  const { head } = log;
  const lineage = lineageOfLog(log);
  if (head.broker === broker.basis.broker || descendsFrom(broker.lineage, lineage)) return null;
  // A log without a common ancestor is not refused here. The caller refuses it with `describeStranger`, which names the
  // remedies for that case.
  if (sharedEnd(lineage, broker.lineage) === null) return null;
  const source = head.savedAtMs === undefined ? `the log of node ${head.node}` : head.node;
  return `${source} belongs to the broker ${head.broker}, and this is ${broker.basis.broker}, which was not made from it: check the source and \`--admin\`; \`lockstep import\` adds the messages of another broker`;
}
