import type { Finding } from './law-check.ts';
import type { Run } from './run.ts';
import { Stage } from './stage.ts';
import type { PlayOptions } from './stage.ts';

/** Most findings that need a replay come from timers. This limit keeps a seed cheap. */
const replaysMax = 3;

export interface Verdict {
  readonly stage: Stage;
  /** The first finding of each rule and shape. */
  readonly findings: readonly Finding[];
}

/** Plays a run, and again without the steps that a finding names as its cause. `rule`: the only one of interest. */
export async function judge(run: Run, options: PlayOptions = {}, rule: string | null = null): Promise<Verdict> {
  const stage = await new Stage(run, options).play();
  const suspected = stage.findings.filter((finding) => (rule ?? finding.rule) === finding.rule);
  const findings = new Map<string, Finding>();
  const replays = new Map<string, Stage>();
  for (const finding of suspected) {
    const { cause, step } = finding;
    const key = `${finding.rule}: ${finding.shape}`;
    if (findings.has(key)) continue;
    if (cause !== undefined) {
      const steps = cause.steps.join();
      if (!replays.has(steps) && replays.size === replaysMax) continue;
      const last = suspected.findLast((one) => one.cause?.steps.join() === steps)!.step;
      const shorter = { ...run, steps: run.steps.slice(0, last + 1) };
      const replay = replays.get(steps) ?? (await new Stage(shorter, { without: new Set(cause.steps) }).play());
      replays.set(steps, replay);
      stage.seen['replays'] = replays.size;
      if (replay.findings.some((one) => one.step === step && one.cause?.subject === cause.subject)) continue;
    }
    findings.set(key, finding);
  }
  return { stage, findings: [...findings.values()] };
}
