import type { Behaviour, Section } from './behaviour.ts';
import type { Server } from './server.ts';

/** The columns, in their order. */
export const columns: readonly Server['name'][] = ['Lockstep', 'ActiveMQ', 'RabbitMQ'];

/** The observed outcomes by behaviour. */
export type Outcomes = Readonly<Record<Server['name'], ReadonlyMap<string, string>>>;

const unknown = '—';

const preface = `# Lockstep, ActiveMQ and RabbitMQ compared

How three brokers respond to the same STOMP frames. \`pnpm measure compatibility --peers --write\` writes this page from observations of one node of Lockstep, ActiveMQ 5.17 and RabbitMQ 3.10. The last two are Debian 12's packages with default settings, and with ActiveMQ's scheduler and statistics plugin. Every run of CI observes Lockstep again.

- **An empty cell means the same as Lockstep.** A number in brackets refers to a reason below the table.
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

function renderSection({ title, introduction, behaviours }: Section, outcomes: Outcomes): string {
  const rows = behaviours.map(({ id, description, note = '' }) => {
    const [own = unknown, ...others] = columns.map((column) => outcomes[column].get(id) ?? unknown);
    const differences = others.map((outcome) => (outcome === own ? '' : outcome));
    const cells = [`\`${id}\`: ${description}`, own, ...differences];
    return { cells, note: differences.join('') === '' ? '' : note };
  });
  const notes = rows.map(({ note }) => note).filter((note) => note !== '' && note !== 'As above.');
  const shared = [...new Set(notes.filter((note, i) => notes.indexOf(note) < i))];
  const head = ['behaviour', ...columns, 'reason for differences'];
  const table = [
    head,
    head.map(() => '---'),
    ...rows.map(({ cells, note }) => [...cells, shared.includes(note) ? `(${shared.indexOf(note) + 1})` : note]),
  ];
  const blocks = [
    `## ${title}`,
    introduction ?? '',
    table.map((cells) => `| ${cells.map(cell).join(' | ')} |`.replace(/(?:  \|)+$/, '')).join('\n'),
    shared.map((note, i) => `${i + 1}. ${note}`).join('\n'),
  ];
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`;
}

/** Parses the outcomes from a page. */
export function parse(page: string): Outcomes {
  const maps = columns.map(() => new Map<string, string>());
  for (const line of page.split('\n')) {
    const match = /^\| `([^`]+)`: /.exec(line);
    if (match === null) continue;
    const cells = line.split(/(?<!\\) ?\| ?/).map((text) => text.replaceAll('\\|', '|'));
    columns.forEach((_, i) => {
      const outcome = (cells[2 + i] ?? '') === '' ? cells[2]! : cells[2 + i]!;
      if (outcome !== unknown) maps[i]!.set(match[1]!, outcome);
    });
  }
  return { Lockstep: maps[0]!, ActiveMQ: maps[1]!, RabbitMQ: maps[2]! };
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
