import type { Run } from './run.ts';
import { Stage } from './stage.ts';
import type { PlayOptions } from './stage.ts';

/** Most findings that need a replay come from timers. This limit keeps a seed cheap. */
const replaysMax = 3;

type Found = Stage['findings'][number];

export interface Verdict {
  readonly stage: Stage;
  /** The first finding of each rule and shape. */
  readonly findings: readonly Found[];
}

/**
 * Plays a run, and plays it again without the steps that a finding names as its cause. With `rule` and `shape`, only
 * such findings count.
 */
export async function judge(run: Run, options: PlayOptions = {}, rule?: string, shape?: string): Promise<Verdict> {
  const stage = await new Stage(run, options).play();
  const suspected = stage.findings.filter(
    (one) => (rule ?? one.rule) === one.rule && (shape ?? one.shape) === one.shape,
  );
  const findings = new Map<string, Found>();
  const replays = new Map<string, Stage>();
  for (const finding of suspected) {
    const { cause, step } = finding;
    const key = `${finding.rule}: ${finding.shape}`;
    if (findings.has(key) || cause?.steps.length === 0) continue;
    if (cause !== undefined) {
      const steps = cause.steps.join();
      if (!replays.has(steps) && replays.size === replaysMax) continue;
      const last = suspected.findLast((one) => one.cause?.steps.join() === steps)!.step;
      const shorter = { ...run, steps: run.steps.slice(0, last + 1) };
      const without = { steps: new Set(cause.steps), endMs: stage.stepEndsMs[last] ?? stage.nowMs };
      const replay = replays.get(steps) ?? (await new Stage(shorter, { without }).play());
      replays.set(steps, replay);
      stage.seen[`replay: ${finding.rule}`] = 1;
      // A replay does not wait for the consumer after the last step, and watches the last step for that time instead. A
      // finding from that wait is therefore compared with the replay's last step.
      const replayed = Math.min(step, run.steps.length - 1);
      if (replay.findings.some((one) => one.step === replayed && one.cause?.subject === cause.subject)) continue;
    }
    findings.set(key, finding);
  }
  return { stage, findings: [...findings.values()] };
}
