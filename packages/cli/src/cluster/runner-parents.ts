import { readFileSync } from 'node:fs';

/** Interval at which the parent processes are checked. */
const checkMs = 500;
const parentsMax = 16;

interface Parent {
  /** The id of this ancestor, which is the parent id of the previous process in the chain. */
  readonly pid: number;
  readonly command: string;
}

/**
 * Package managers that run this program as a script. With `npx pnpm@12 run cluster`, its ancestors are npm, a shell,
 * pnpm and another shell.
 */
const packageManager = /^(?:\S*\/)?(?:npm|npx|pnpm|yarn)(?:\s|$)|[/\\](?:npm|npx|pnpm|yarn)(?:-cli)?\.[cm]?js\b/;

function readProc(pid: number, file: string): string | null {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    // The process has ended, or the system has no /proc.
    return null;
  }
}

/** Returns the parent of `pid`, or null if unknown. */
export function readParentPid(pid: number): number | null {
  const stat = readProc(pid, 'stat');
  // The program name in parentheses may contain any character.
  const fields = stat?.slice(stat.lastIndexOf(')') + 2).split(' ');
  return fields === undefined ? null : Number(fields[1]);
}

function findAncestors(ofPid: number): readonly Parent[] {
  const chain: Parent[] = [];
  let pid = readParentPid(ofPid);
  while (pid !== null && pid > 1 && chain.length < parentsMax) {
    chain.push({
      pid,
      command: (readProc(pid, 'cmdline') ?? '').replaceAll('\0', ' ').replace(/^(?:\S*\/)?node /, ''),
    });
    pid = readParentPid(pid);
  }
  return chain;
}

/** Counts the nearest ancestors that belong to the package managers running this program. */
export function countRunnerAncestors(commands: readonly string[]): number {
  let runners = 0;
  for (const [index, command] of commands.entries()) {
    if (packageManager.test(command)) runners = index + 1;
    else if (!/^(?:\S*\/)?(?:sh|bash|dash|ash|zsh) -c /.test(command)) break;
  }
  return runners;
}

/**
 * Calls `onEnd` once when a package manager that runs this program has ended. npm's `npx` ends on a signal without
 * forwarding it, so its child would run forever and keep all ports. Without /proc, nothing is watched.
 */
export function watchRunners(onEnd: () => void): void {
  const ancestors = findAncestors(process.pid);
  const links: { readonly child: number; readonly parent: number }[] = [];
  let child = process.pid;
  for (const { pid } of ancestors.slice(0, countRunnerAncestors(ancestors.map(({ command }) => command)))) {
    links.push({ child, parent: pid });
    child = pid;
  }
  if (links.length === 0) return;
  const timer = setInterval(() => {
    if (links.every(({ child: below, parent }) => readParentPid(below) === parent)) return;
    clearInterval(timer);
    onEnd();
  }, checkMs);
}
