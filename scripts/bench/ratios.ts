import { medianOf } from '../harness/statistics.ts';
import { pooledP99, relayName } from './results.ts';
import type { BacklogResult, FlowResult, IdleResult, Report } from './results.ts';
import { hasFixedRate } from './scenarios.ts';

type Compared = FlowResult | BacklogResult | IdleResult;

/**
 * Returns a table that compares Lockstep with each peer or earlier revision that has as many nodes, within one run. The
 * result is empty if the run had none.
 */
export function ratios({ results }: Report): readonly string[] {
  const compared = results.filter(
    (result) => result.kind === 'flow' || result.kind === 'backlog' || result.kind === 'idle',
  );
  const isOwn = ({ system }: Compared): boolean => system.startsWith('Lockstep,');
  const rows = compared.flatMap((peer) => {
    if (isOwn(peer) || peer.system === relayName) return [];
    const lockstep = compared.find((one) => isOwn(one) && one.nodes === peer.nodes && nameOf(one) === nameOf(peer));
    return lockstep === undefined
      ? []
      : [`| ${lockstep.system} | ${peer.system} | ${nameOf(peer)} | ${ratiosOf(lockstep, peer)} |`];
  });
  const head = ['', 'how many times as much Lockstep does, and how many times less it takes', ''];
  return rows.length === 0 ? [] : [...head, '| | beside | scenario | |', '| --- | --- | --- | --- |', ...rows];
}

function nameOf(result: Compared): string {
  return result.kind === 'flow' ? result.scenario : result.kind;
}

function ratiosOf(lockstep: Compared, peer: Compared): string {
  if (lockstep.kind === 'flow' && peer.kind === 'flow') {
    const hasReceipts = lockstep.runs.some((run) => run.receiptMs.p50 > 0);
    const p99 = (of: FlowResult): number => pooledP99(of.runs, hasReceipts ? 'receiptMs' : 'endToEndMs');
    const rate = (of: FlowResult): number => medianOf(of.runs, (run) => run.messagesPerSecond);
    const cpu = (of: FlowResult): number => medianOf(of.runs, (run) => run.cpuMicrosPerMessage);
    const first = hasFixedRate(lockstep.scenario)
      ? `${hasReceipts ? 'receipt' : 'end-to-end'} p99 ${formatRatio(p99(peer), p99(lockstep))}`
      : `msg/s ${formatRatio(rate(lockstep), rate(peer))}`;
    return `${first}, CPU a message ${formatRatio(cpu(peer), cpu(lockstep))}`;
  }
  if (lockstep.kind === 'backlog' && peer.kind === 'backlog') {
    const [fill, drain] = [
      formatRatio(lockstep.fillPerSecond, peer.fillPerSecond),
      formatRatio(lockstep.drainPerSecond, peer.drainPerSecond),
    ];
    const most = ({ memoryMB }: BacklogResult): number => Math.max(...memoryMB.most);
    return `filled ${fill}, drained ${drain}, memory ${formatRatio(most(peer), most(lockstep))}`;
  }
  if (lockstep.kind === 'idle' && peer.kind === 'idle') {
    const cpu = formatRatio(peer.cpuPercent, lockstep.cpuPercent);
    return `memory a connection ${formatRatio(peer.kilobytesEach, lockstep.kilobytesEach)}, CPU ${cpu}`;
  }
  return '';
}

function formatRatio(more: number, less: number): string {
  return less <= 0 || more <= 0 ? '–' : `${(more / less).toFixed(more / less < 10 ? 1 : 0)}×`;
}
