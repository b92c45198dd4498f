import { escapeControls } from '@lockstep/kernel';

/** `todo`: the operator has to decide or do something. `unneeded`: Lockstep needs no such setting. */
export type Outcome = 'todo' | 'converted' | 'unneeded';

/** What became of a setting, or why not and what to do. */
export type Verdict = readonly [outcome: Outcome, text: string];

/** Names of settings whose values the report hides. */
export const SECRET_NAME: RegExp = /pass(?!ive)|pwd|secret|credential|token|cookie/i;
export const HIDDEN = '***';

const HEADINGS: Readonly<Record<Outcome, string>> = { todo: 'To do', converted: 'Converted', unneeded: 'Not needed' };

/** Names each setting of the input with its result. It contains no secrets. */
export class Report {
  readonly #items: Record<Outcome, Set<string>> = { todo: new Set(), converted: new Set(), unneeded: new Set() };

  /** `place`: the file and the position in it. `setting`: as it is written there, or empty for the whole file. */
  add(place: string, setting: string, [outcome, text]: Verdict): void {
    const quoted = setting === '' ? '' : ` \`${hideCredentials(setting).replace(/\s+/g, ' ').replaceAll('`', "'")}\``;
    const lines = [`- ${place}${quoted}`, ...text.split('\n').map((line) => `  ${line}`)];
    this.#items[outcome].add(lines.map(escapeControls).join('\n'));
  }

  count(outcome: Outcome): number {
    return this.#items[outcome].size;
  }

  /** Returns a section of Markdown for each outcome. */
  format(): string {
    const outcomes = (['todo', 'converted', 'unneeded'] as const).filter((outcome) => this.count(outcome) > 0);
    return outcomes.map((outcome) => `## ${HEADINGS[outcome]}\n\n${[...this.#items[outcome]].join('\n')}\n`).join('\n');
  }
}

/** A difference in behaviour that applies to all the brokers that can be converted. */
const QUEUE_ARGUMENTS =
  "A frame with a queue argument, such as `x-message-ttl` on SUBSCRIBE or `x-max-length`, gets an ERROR unless the queue's policy has the same value. Add entries to `destinations` for the queues that clients declare so, and that these files do not name.";

/** Returns a verdict on the ways in which the old broker behaves differently, whatever its settings are. */
export function listDifferences(differences: readonly string[]): Verdict {
  return [
    'todo',
    [
      'Check whether your clients rely on one of these:',
      ...[...differences, QUEUE_ARGUMENTS].map((one) => `- ${one}`),
    ].join('\n'),
  ];
}

/** Hides passwords in URIs: before the host, and in parameters. */
function hideCredentials(text: string): string {
  return text
    .replace(/(:\/\/[^\s:/@]{0,255}:)[^\s"]{0,255}@/g, `$1${HIDDEN}@`)
    .replace(/((?:password|pwd|secret)=)[^\s&;")]+/gi, `$1${HIDDEN}`);
}

/** Formats settings of Lockstep for a verdict. */
export function formatKeys(values: object): string {
  const format = (value: unknown): string => (Array.isArray(value) ? `[${value.join(', ')}]` : String(value));
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  return given.map(([key, value]) => `\`${key}: ${format(value)}\``).join(', ');
}
