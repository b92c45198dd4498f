import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { drawRun } from './draw/draw-run.ts';
import { drawGapRun } from './gaps/draw-gaps.ts';
import { judge } from './judge.ts';
import type { Finding } from './law-check.ts';
import { describeRun, shrink } from './shrink.ts';

export interface LawReport extends SeedReport {
  /** A run goes on after a finding. `violation` is the first one. */
  readonly findings: readonly Finding[];
}

interface LawSeedOptions extends Pick<SeedOptions, 'seed' | 'log'> {
  /** The only forms of names that the run uses. */
  readonly forms?: readonly string[] | undefined;
}

/** Every fifth seed has a second run, for the law of gaps. */
const hasGaps = (seed: number): boolean => seed % 5 === 3;

/** Plays the run of a seed with the checks of all laws. */
export async function runLawSeed({ seed, log, forms }: LawSeedOptions): Promise<LawReport> {
  const run = drawRun(seed, undefined, forms);
  const { stage, findings: ofRun } = await judge(run, log && { log });
  const gaps = hasGaps(seed) && forms === undefined ? await judge(drawGapRun(seed), log && { log }) : null;
  const findings = [...ofRun, ...(gaps?.findings.map((one) => ({ ...one, law: 'gaps' as const })) ?? [])];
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
    seen: { ...gaps?.stage.seen, ...stage.seen },
  };
}

/** Describes the smallest run that is found within that of the seed, and still has the finding. */
export async function explainFinding(seed: number, finding: Finding): Promise<string> {
  const run = finding.law === 'gaps' ? drawGapRun(seed) : drawRun(seed);
  return describeRun(await shrink(run, finding), finding.rule);
}
