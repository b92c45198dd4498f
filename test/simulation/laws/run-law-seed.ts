import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { drawChangeRun } from './changes/draw-changes.ts';
import { drawRun } from './draw/draw-run.ts';
import { drawGapRun } from './gaps/draw-gaps.ts';
import { judge } from './judge.ts';
import type { Finding } from './law-check.ts';
import { drawOrderRun } from './order/draw-order.ts';
import { withRestrictedUsers } from './rights/restricted.ts';
import type { Run } from './run.ts';
import { describeRun, shrink } from './shrink.ts';

export interface LawReport extends SeedReport {
  /** A run goes on after a finding, so it can have several. `violation` is the first finding. */
  readonly findings: readonly Finding[];
}

interface LawSeedOptions extends Pick<SeedOptions, 'seed' | 'log'> {
  /** The only forms of names that the run uses. */
  readonly forms?: readonly string[] | undefined;
}

/** Some seeds have a second run, for one law. */
function drawSecondRun(seed: number): Run | null {
  if (seed % 10 === 0) return drawChangeRun(seed);
  if (seed % 5 === 1) return withRestrictedUsers(drawRun(seed));
  if (seed % 5 === 2) return drawOrderRun(seed);
  return seed % 5 === 3 ? drawGapRun(seed) : null;
}

/** Plays the run of a seed with the checks of all laws. */
export async function runLawSeed({ seed, log, forms }: LawSeedOptions): Promise<LawReport> {
  const run = drawRun(seed, undefined, forms);
  const { stage, findings: ofRun } = await judge(run, log && { log });
  const second = forms === undefined ? drawSecondRun(seed) : null;
  const ofLaw = second && (await judge(second, log && { log }));
  const findings = [...ofRun, ...(ofLaw?.findings.map((one) => ({ ...one, law: second!.law })) ?? [])];
  const { traceHash, nowMs, eventCount } = stage.world.simulation;
  return {
    seed,
    nodes: run.nodes,
    violation: findings[0] === undefined ? null : { invariant: findings[0].rule, detail: findings[0].detail },
    findings,
    trace: traceHash,
    simulatedMs: Math.round(nowMs),
    events: eventCount,
    receipts: stage.seen['RECEIPT'] ?? 0,
    deliveries: stage.seen['MESSAGE'] ?? 0,
    faults: {},
    seen: { ...ofLaw?.stage.seen, ...stage.seen },
  };
}

/** Shrinks the seed's run, and describes the smallest run that still has the finding. */
export async function explainFinding(seed: number, finding: Finding): Promise<string> {
  const run = finding.law === undefined ? drawRun(seed) : drawSecondRun(seed)!;
  return describeRun(await shrink(run, finding), finding.rule);
}
