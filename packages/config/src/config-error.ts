import { escapeControls } from '@lockstep/kernel';

/** The keys and list indexes that lead to a value. */
export type ConfigPath = readonly (string | number)[];

/** One error in the configuration. */
export interface ConfigProblem {
  /** Source of the value: `lockstep.yaml:12:5`, `--members` or `LOCKSTEP_ADMIN`; empty if the value is missing. */
  readonly where: string;
  /** The key, such as `cluster.members.a`. */
  readonly key: string;
  /** The given value as it was written; null if there is none. */
  readonly given: string | null;
  /** The allowed values, or the remedy. */
  readonly allowed: string;
  /** The value is valid, but the node lacks the users or the secret that it needs. */
  readonly isOfNode?: true;
}

/** A problem whose source (file, variable or flag) is not determined yet. */
export interface Finding {
  readonly path: ConfigPath;
  /** The value as text; empty: none is shown. */
  readonly given: string;
  readonly allowed: string;
}

export function placeFindings(findings: readonly Finding[], origin: (path: ConfigPath) => string): ConfigProblem[] {
  return findings.map(({ path, given, allowed }) => ({
    where: origin(path),
    key: path.join('.'),
    allowed,
    given: given === '' ? null : given,
  }));
}

/** The configuration is invalid. The message has a line for each problem. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  readonly problems: readonly ConfigProblem[];
  constructor(problems: readonly ConfigProblem[]) {
    super(problems.map(formatProblem).join('\n'));
    this.problems = problems;
  }
}

/** Formats the problem as one line. */
export function formatProblem({ where, key, given, allowed }: ConfigProblem): string {
  const place = where === '' ? '' : `${where}: `;
  const name = key === '' ? '' : `${key}: `;
  return escapeControls(`${place}${name}${given === null ? '' : `${given}: `}${allowed}`);
}

/** Formats an untrusted value for a message: shortened, and on one line. */
export function quoteValue(value: unknown): string {
  const text = typeof value === 'string' ? `'${value}'` : (JSON.stringify(value) ?? String(value));
  const shown = escapeControls(text);
  return shown.length > 80 ? `${shown.slice(0, 77)}…` : shown;
}
