import { judge } from './judge.ts';
import type { Finding } from './law-check.ts';
import { firstSettings, passcode, passwordHash } from './run.ts';
import type { BrokerName, Run } from './run.ts';

type Path = readonly (string | number)[];
type Tree = Readonly<Record<string | number, unknown>>;

const at = (tree: unknown, path: Path): unknown => path.reduce((part, key) => (part as Tree | undefined)?.[key], tree);

function replaced<Whole>(tree: Whole, [key, ...rest]: Path, value: unknown): Whole {
  if (key === undefined) return value as Whole;
  const inner = replaced((tree as Tree)[key], rest, value);
  if (Array.isArray(tree)) return tree.with(key as number, inner) as Whole;
  return Object.fromEntries(Object.entries({ ...tree, [key]: inner }).filter(([, one]) => one !== undefined)) as Whole;
}

/** Shrinking keeps these keys. Without one of them, a run is invalid, or only says the same in other words. */
const required = /^(?:paris|name|password|match|destination|id|section|action|values)$/;

/** Removes from a run whatever it does not need to break that rule. */
export async function shrink(whole: Run, { rule, shape }: Pick<Finding, 'rule' | 'shape'>): Promise<Run> {
  let run = whole;
  /** The step of the finding. Later ones are not needed. */
  let step = Infinity;
  const attempt = async (path: Path, value: unknown): Promise<boolean> => {
    const smaller = replaced(run, path, value);
    const found = (await judge(smaller, {}, rule, shape)).findings[0];
    if (found !== undefined) [run, step] = [smaller, found.step];
    return found !== undefined;
  };
  const shorten = async (path: Path): Promise<void> => {
    const list = (): readonly unknown[] => at(run, path) as unknown[];
    for (let size = Math.ceil(list().length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2))
      for (let end = list().length; end > 0; end -= size)
        await attempt(path, list().toSpliced(Math.max(0, end - size), Math.min(size, end)));
  };
  const prune = async (path: Path): Promise<void> => {
    if (Array.isArray(at(run, path))) await shorten(path);
    const part = at(run, path);
    if (typeof part !== 'object' || part === null) return;
    for (const key of Array.isArray(part) ? part.keys() : Object.keys(part))
      if (typeof key === 'number' || required.test(key) || !(await attempt([...path, key], undefined)))
        await prune([...path, key]);
  };
  for (let before = ''; before !== JSON.stringify(run);) {
    before = JSON.stringify(run);
    await attempt(['nodes'], 1);
    if (run.ordinary !== undefined) await attempt(['ordinary'], undefined);
    await attempt(['steps'], run.steps.slice(0, step + 1));
    await shorten(['steps']);
    for (const [index, step] of run.steps.entries()) {
      if ('padding' in step) await attempt(['steps', index, 'padding'], undefined);
      for (const key of ['headers', 'query', 'body']) await prune(['steps', index, key]);
    }
    const used = new Set(run.steps.map((step) => (step.kind === 'frame' ? step.client : null)));
    for (const client of used) if (client !== null) await prune(['clients', client, 'headers']);
    if (run.repetition !== undefined) await shorten(['repetition', 'habits']);
    await prune(['settings']);
    await prune(['file']);
  }
  return run;
}

/** The settings of a run, and what its clients send and get, for a person to type. */
export async function describeRun(run: Run, rule: string): Promise<string> {
  const flow = (value: unknown): string =>
    JSON.stringify(value)
      .replace(/"([\w/][\w./-]*)"/g, '$1')
      .replace(/([:,])(?=(?:[^"]*"[^"]*")*[^"]*$)/g, '$1 ');
  const lines = Object.keys(run.file).length === 0 ? [] : [`file of each node: ${flow(run.file)}`];
  if (run.repetition !== undefined)
    lines.push(`each machine: ${flow(run.repetition.machine)}; fuzz clients use the host ${run.repetition.host}`);
  for (const broker of Object.keys(run.settings) as BrokerName[]) {
    lines.push(`settings of ${broker}${broker === 'paris' && run.nodes > 1 ? ` (${run.nodes} nodes)` : ''}:`);
    for (const [section, entries] of Object.entries(firstSettings(run, broker))) {
      if (!Array.isArray(entries)) lines.push(`  ${section}: ${flow(entries)}`);
      if (!Array.isArray(entries) || entries.length === 0) continue;
      const texts = (entries as unknown[]).map((entry) => flow(entry).replace(`, password: "${passwordHash}"`, ''));
      lines.push(`  ${section}:`, ...texts.map((text) => `    - ${text}`));
    }
  }
  lines.push(`steps (all passwords are "${passcode}"):`);
  const { findings } = await judge(run, { trace: (line) => lines.push(`  ${line}`) }, rule);
  return [...lines, ...findings.map(({ detail }) => `${rule}: ${detail}`)].join('\n');
}
