import { isDeepStrictEqual } from 'node:util';

import type { Behaviour, Section } from './behaviour.ts';
import { missingFeatures } from './behaviours/missing-features.ts';
import type { Outcomes } from './outcomes.ts';
import type { Server } from './server.ts';

/** The columns, in their order. */
export const columns: readonly Server['name'][] = ['Lockstep', 'ActiveMQ', 'RabbitMQ'];

const unknown = '—';

const preface = `# Lockstep, ActiveMQ and RabbitMQ compared

Where three brokers respond differently to the same STOMP frames. \`pnpm measure compatibility --peers --write\` writes this page from observations of one node of Lockstep, ActiveMQ 5.17 and RabbitMQ 3.10. The last two are Debian 12's packages with default settings, and with ActiveMQ's scheduler and statistics plugin. Every run of CI observes Lockstep again. [outcomes.json](../../test/compatibility/outcomes.json) has all results, including the cases in which the three agree.

**Lockstep closes the connection after an ERROR**, as STOMP 1.2 requires, unless the client [asks to keep it](../clients/errors.md#keep-the-connection-open). ActiveMQ and RabbitMQ often leave it open, and sometimes close it without an ERROR. The tables leave out the frames that all three refuse.

- **An empty cell means the same as Lockstep.** A row with several lines stands for several cases with the same results. A number in brackets refers to a reason below the table.
- *Received*: the messages that a consumer gets. *Left*: those that remain in the queue.
- *Accepted*: there is no ERROR, and the connection still works.
- *ERROR, usable*: the connection still works after the ERROR.
- *ERROR, unresponsive*: the connection stays open after the ERROR, but the broker does not answer any more.
- *Refused*: the broker sent an unexpected ERROR with this message.
- *Nothing*: no message arrived.
- A star after a message means that it has \`redelivered:true\`.
`;

const missingFeaturesPreface = `## Features that ActiveMQ or RabbitMQ lacks

If one of the two has a feature, Lockstep behaves like that broker, except where a table below says otherwise.
`;

/** The ways in which a server refuses a frame. */
const refusals: ReadonlySet<string> = new Set(['ERROR, closed', 'ERROR, usable', 'ERROR, unresponsive', 'closed']);

/** Counts the behaviours, and those in which Lockstep agrees with the others. */
export function summary(sections: readonly Section[], { Lockstep, ActiveMQ, RabbitMQ }: Outcomes): string {
  const rows = sections.flatMap(({ behaviours }) =>
    behaviours.map(({ id }) => [Lockstep.get(id) ?? unknown, ActiveMQ.get(id) ?? unknown, RabbitMQ.get(id) ?? unknown]),
  ) as readonly (readonly [string, string, string])[];
  const alone = rows.filter(([own, ...others]) => !others.includes(own));
  const closed = alone.filter(
    (row) => row[0] === 'ERROR, closed' && row.every((outcome) => outcome.startsWith('ERROR')),
  );
  const refused = alone.filter(([own]) => own.startsWith('refused'));
  const activeMq = rows.filter(([own, other]) => own === other).length;
  const rabbitMq = rows.filter(([own, , other]) => own === other).length;
  return [
    `Of ${rows.length} behaviours, Lockstep agrees with ActiveMQ in ${activeMq}, with RabbitMQ in ${rabbitMq}, and with neither in ${alone.length}.`,
    `In ${closed.length} of these, all brokers answer with an ERROR, and only Lockstep closes the connection. In ${refused.length}, Lockstep refuses an unsupported request.`,
  ].join('\n');
}

/** Renders the page, with a dash for each missing observation. */
export function render(sections: readonly Section[], outcomes: Outcomes): string {
  const tables = sections.flatMap((section) => renderSection(section, outcomes));
  return [preface, renderMissingFeatures(), ...tables].join('\n');
}

interface Row {
  readonly descriptions: string[];
  /** Lockstep's outcome, then those of the other servers. An outcome that equals Lockstep's is empty. */
  readonly cells: readonly string[];
  readonly note: string;
}

/** Renders the features that other servers lack, grouped by these servers. */
function renderMissingFeatures(): string {
  const namesByServers = new Map<string, string[]>();
  for (const { name, servers } of missingFeatures.values()) {
    const key = servers.join(' and ');
    namesByServers.getOrInsert(key, []).push(name);
  }
  const rows = [...namesByServers].map(([servers, names]) => `| ${servers} | ${names.join('; ')} |`);
  return [missingFeaturesPreface, '| missing in | features |', '| --- | --- |', ...rows, ''].join('\n');
}

/** Returns no text for a section without rows. */
function renderSection({ title, introduction, behaviours }: Section, outcomes: Outcomes): readonly string[] {
  const rows = compare(behaviours, outcomes);
  if (rows.length === 0) return [];
  const notes = rows.map(({ note }) => note).filter((note) => note !== '');
  const shared = [...new Set(notes.filter((note, i) => notes.indexOf(note) < i))];
  const head = ['behaviour', ...columns, 'reason for differences'];
  const table = [
    head,
    head.map(() => '---'),
    ...rows.map(({ descriptions, cells, note }) => [
      descriptions.join('<br>'),
      ...cells,
      shared.includes(note) ? `(${shared.indexOf(note) + 1})` : note,
    ]),
  ];
  const lines = table.map((cells) => `| ${cells.map(cell).join(' | ')} |`.replace(/(?:  \|)+$/, ''));
  const blocks = [
    `## ${title}`,
    introduction ?? '',
    lines.join('\n'),
    shared.map((note, i) => `${i + 1}. ${note}`).join('\n'),
  ];
  return [`${blocks.filter((block) => block !== '').join('\n\n')}\n`];
}

/** Whether the outcomes, in the order of the columns, differ in a way that the top of the page does not state. */
function needsRow(observed: readonly string[], note: string): boolean {
  const lacking = missingFeatures.get(note)?.servers ?? [];
  const compared = observed.filter((_, i) => !lacking.includes(columns[i]!));
  return new Set(compared).size > 1 && !compared.every((outcome) => refusals.has(outcome));
}

/** Returns the rows of a section. Successive behaviours with the same outcomes and note share a row. */
function compare(behaviours: readonly Behaviour[], outcomes: Outcomes): readonly Row[] {
  const observedAt = (i: number): readonly string[] =>
    columns.map((column) => outcomes[column].get(behaviours[i]!.id) ?? unknown);
  const noteAt = (i: number): string => {
    const { note = '' } = behaviours[i]!;
    return note === 'As above.' ? noteAt(i - 1) : note;
  };
  // A description that begins with "The same" makes sense only below the one before it.
  const isShown = (i: number): boolean =>
    needsRow(observedAt(i), noteAt(i)) ||
    (behaviours[i + 1]?.description.startsWith('The same') === true && isShown(i + 1));
  const rows: Row[] = [];
  for (const [i, { description }] of behaviours.entries()) {
    if (!isShown(i)) continue;
    const previous = rows.at(-1);
    const [own = unknown, ...others] = observedAt(i);
    const cells = [own, ...others.map((outcome) => (outcome === own ? '' : outcome))];
    const note = others.every((outcome) => outcome === own) ? '' : noteAt(i);
    if (previous?.note === note && isDeepStrictEqual(previous.cells, cells)) previous.descriptions.push(description);
    else rows.push({ descriptions: [description], cells, note });
  }
  return rows;
}

/** Returns the behaviours in which servers differ without a note. */
export function unexplained(sections: readonly Section[], outcomes: Outcomes): readonly Behaviour[] {
  return sections.flatMap(({ behaviours }) =>
    behaviours.filter(({ id, note }) => {
      const known = columns.map((column) => outcomes[column].get(id)).filter((outcome) => outcome !== undefined);
      return note === undefined && new Set(known).size > 1;
    }),
  );
}

function cell(text: string): string {
  return text.replaceAll('|', '\\|').replace(/\s+/g, ' ').trim();
}
