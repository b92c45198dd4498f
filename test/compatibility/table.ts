import { isDeepStrictEqual } from 'node:util';

import type { Behaviour, Section } from './behaviour.ts';
import type { Outcomes } from './outcomes.ts';
import type { Server } from './server.ts';

/** The columns, in their order. */
export const columns: readonly Server['name'][] = ['Lockstep', 'ActiveMQ', 'RabbitMQ'];

const unknown = '—';

const preface = `# Lockstep, ActiveMQ and RabbitMQ compared

Where three brokers respond differently to the same STOMP frames. \`pnpm measure compatibility --peers --write\` writes this page from observations of one node of Lockstep, ActiveMQ 5.17 and RabbitMQ 3.10. The last two are Debian 12's packages with default settings, and with ActiveMQ's scheduler and statistics plugin. Every run of CI observes Lockstep again. Each section also names the cases in which all three agree, and [outcomes.json](../../test/compatibility/outcomes.json) has their results.

- **An empty cell means the same as Lockstep.** A row with several lines stands for several cases with the same results. A number in brackets refers to a reason below the table.
- *Received*: the messages that a consumer gets. *Left*: those that remain in the queue.
- *Accepted*: there is no ERROR, and the connection still works.
- *ERROR, usable*: the connection still works after the ERROR.
- *ERROR, unresponsive*: the connection stays open after the ERROR, but the broker does not answer any more.
- *Refused*: the broker sent an unexpected ERROR with this message.
- *Nothing*: no message arrived.
- A star after a message means that it has \`redelivered:true\`.
`;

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
  return [preface, ...sections.map((section) => renderSection(section, outcomes))].join('\n');
}

interface Row {
  readonly descriptions: string[];
  /** Lockstep's outcome, then those of the other servers. An outcome that equals Lockstep's is empty. */
  readonly cells: readonly string[];
  readonly note: string;
}

function renderSection({ title, introduction, behaviours }: Section, outcomes: Outcomes): string {
  const { rows, agreed } = compare(behaviours, outcomes);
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
    ...(rows.length > 0 ? [introduction ?? '', lines.join('\n')] : []),
    shared.map((note, i) => `${i + 1}. ${note}`).join('\n'),
    agreed.length > 0 ? `All agree in ${agreed.map((id) => `\`${id}\``).join(', ')}.` : '',
  ];
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`;
}

/**
 * Returns the rows of the behaviours in which servers differ, and the ids of the others. Successive behaviours with
 * the same outcomes and note share a row.
 */
function compare(
  behaviours: readonly Behaviour[],
  outcomes: Outcomes,
): { readonly rows: readonly Row[]; readonly agreed: readonly string[] } {
  const cellsOf = ({ id }: Behaviour): readonly string[] => {
    const [own = unknown, ...others] = columns.map((column) => outcomes[column].get(id) ?? unknown);
    return [own, ...others.map((outcome) => (outcome === own ? '' : outcome))];
  };
  const differs = (behaviour: Behaviour): boolean => cellsOf(behaviour).slice(1).join('') !== '';
  // A description that begins with "The same" makes sense only below the one before it.
  const isShown = (i: number): boolean =>
    differs(behaviours[i]!) || (behaviours[i + 1]?.description.startsWith('The same') === true && isShown(i + 1));
  const rows: Row[] = [];
  for (const behaviour of behaviours.filter((_, i) => isShown(i))) {
    const previous = rows.at(-1);
    const cells = cellsOf(behaviour);
    const written = differs(behaviour) ? (behaviour.note ?? '') : '';
    const note = written === 'As above.' ? (previous?.note ?? '') : written;
    if (previous?.note === note && isDeepStrictEqual(previous.cells, cells))
      previous.descriptions.push(behaviour.description);
    else rows.push({ descriptions: [behaviour.description], cells, note });
  }
  return { rows, agreed: behaviours.filter((_, i) => !isShown(i)).map(({ id }) => id) };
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
