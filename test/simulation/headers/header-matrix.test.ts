// Tries every cell of the header tables on a simulated broker, with and without the header. A short run leaves out the
// cells that are without effect.
import { isDeepStrictEqual } from 'node:util';

import { headerMatrices } from '@lockstep/stomp-server';
import type { HeaderRow } from '@lockstep/stomp-server';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { sendForms, subscriptionForms, withName } from './forms.ts';
import type { Form, Forms } from './forms.ts';
import { ProbeBroker, Refused } from './probe-broker.ts';
import type { Headers, Policy } from './probe-broker.ts';
import { acceptance, ackProbes, nackProbes, sendProbes, subscribeProbes, unsubscribeProbes } from './probes.ts';
import type { Probe, Probes } from './probes.ts';
import { Trial } from './trial.ts';

type Command = keyof typeof headerMatrices;
type Row = HeaderRow<string>;

interface Cell {
  readonly kind: string;
  readonly label: string;
  readonly name: string;
  readonly form: Form;
}

/** Headers whose value names something that the form has. */
const namingHeaders = new Set(['x-queue-name', 'reply-to']);

/** The keys by which probes and forms refer to a row, from the most specific one. */
function keysOf({ rule, example, others }: Row): string[] {
  const name = rule.names[0]!;
  const whole = others === undefined ? `${name}:${example} alone` : `${name} with ${Object.keys(others).join(', ')}`;
  return [whole, `${name}:${example}`, name];
}

function cellsOf(forms: Forms<string>, row: Row): Cell[] {
  const isNamedIn = (keys: readonly string[] = []): boolean => keysOf(row).some((key) => keys.includes(key));
  return Object.entries(forms)
    .flatMap(([kind, ofKind]) => Object.entries(ofKind).map(([label, form]) => ({ kind, label, form })))
    .map((cell, i) => ({ ...cell, name: `f${i}`, form: withName(cell.form, `f${i}`) }))
    .filter(({ form }) => (form.only === undefined || isNamedIn(form.only)) && !isNamedIn(form.not));
}

/** The headers of the probed frame. An ACK, NACK or UNSUBSCRIBE does not repeat those of its subscription. */
function headersOf(command: Command, { rule, example, others }: Row, { form }: Cell, hasHeader: boolean): Headers {
  const name = rule.names[0]!;
  const given = command === 'SEND' || command === 'SUBSCRIBE' ? form.headers : {};
  const rest = Object.entries({ ...given, ...others }).filter(([one]) => !rule.names.includes(one));
  const value = (namingHeaders.has(name) && form.headers[name]) || example;
  return Object.fromEntries(hasHeader ? [...rest, [name, value]] : rest);
}

/**
 * Plays the probe's scenario for all cells at the same time. If the probed frame gets an ERROR, that ERROR is the cell's
 * outcome.
 */
async function outcomesOf(
  probe: Probe,
  cells: readonly Cell[],
  policy: Policy,
  headersFor: (cell: Cell) => Headers,
): Promise<unknown[]> {
  if (cells.length === 0) return [];
  if (probe.isGlobal === true && cells.length > 1) {
    const outcomes: unknown[] = [];
    for (const cell of cells) outcomes.push(...(await outcomesOf(probe, [cell], policy, headersFor)));
    return outcomes;
  }
  const rules = cells.flatMap(({ form }) => form.policies ?? []);
  const broker = await ProbeBroker.start(rules, { ...probe.always, ...policy });
  const tell = async (cell: Cell): Promise<unknown> => {
    const trial = new Trial(broker, cell.form, cell.name, headersFor(cell), /stream/i.test(cell.kind));
    await trial.start();
    return probe.scenario(trial).catch((error: unknown) => (error instanceof Refused ? error : Promise.reject(error)));
  };
  return broker.run(Promise.all(cells.map(tell)));
}

const show = (outcome: unknown): string =>
  outcome instanceof Refused ? `ERROR ${outcome.message}` : JSON.stringify(outcome);

/** Returns a line for each cell in which the broker does not do what the row says. */
async function findFaults(command: Command, row: Row, forms: Forms<string>, probe: Probe): Promise<string[]> {
  const treatmentOf = ({ kind }: Cell): string => row.treatments[kind]!.is;
  const holdsAnyway = ({ label }: Cell): boolean => probe.holdsAnyway?.includes(label) === true;
  const cells = cellsOf(forms, row).filter((cell) => !isShortRun || treatmentOf(cell) !== 'without effect');
  const accepted = cells.filter((cell) => treatmentOf(cell) !== 'refused');
  const withHeader = (cell: Cell): Headers => headersOf(command, row, cell, true);
  const outcomes = await outcomesOf(probe, cells, probe.policy ?? {}, withHeader);
  const compared = Object.values(acceptance).includes(probe) ? [] : accepted;
  const baselines = await outcomesOf(probe, compared, {}, (cell) => headersOf(command, row, cell, false));
  const faults = cells.flatMap((cell, i) => {
    const [outcome, baseline] = [outcomes[i], baselines[compared.indexOf(cell)]];
    const fault = (text: string): string[] => [`${cell.kind}, ${cell.label}: ${text}: ${show(outcome)}`];
    if (treatmentOf(cell) === 'refused') {
      const names = Object.keys(withHeader(cell));
      const isNamed = outcome instanceof Refused && names.some((name) => outcome.message.includes(name));
      return isNamed ? [] : fault('no ERROR names a header');
    }
    if (outcome instanceof Refused) return fault('refused');
    if (!compared.includes(cell)) return [];
    const isSame = isDeepStrictEqual(outcome, baseline);
    if (treatmentOf(cell) === 'without effect') return isSame ? [] : fault(`without it ${show(baseline)}, with it`);
    return isSame && !holdsAnyway(cell) ? fault('no effect') : [];
  });
  for (const [kind, { is }] of Object.entries(row.treatments))
    if (is !== 'without effect' && !cells.some((cell) => cell.kind === kind)) faults.push(`${kind}: no form is probed`);
  const obeying =
    row.needsPolicy === true ? cells.filter((cell) => treatmentOf(cell) === 'obeyed' && !holdsAnyway(cell)) : [];
  for (const [i, outcome] of (await outcomesOf(acceptance[command as 'SEND'], obeying, {}, withHeader)).entries())
    if (!(outcome instanceof Refused)) faults.push(`${obeying[i]!.label}: accepted without its policy`);
  return faults;
}

function findProbe(command: Command, row: Row, probes: Probes): Probe | undefined {
  const key = keysOf(row).find((one) => one in probes);
  if (key !== undefined) return probes[key];
  const isIdle = Object.values(row.treatments).every(({ is }) => is === 'without effect');
  return isIdle ? acceptance[command as 'SEND'] : undefined;
}

t.test('a reader is refused if the declaration of its stream is still under way', async (t) => {
  const broker = await ProbeBroker.start([]);
  const client = await broker.run(broker.connect());
  const destination = '/queue/s';
  client.write('SEND', { destination, 'x-queue-type': 'stream' });
  const subscribing = client.request('SUBSCRIBE', { id: 's', destination, 'x-single-active-consumer': 'true' });
  await t.rejects(broker.run(subscribing), { message: /x-single-active-consumer:true, but it is a stream/ });
});

t.test('a connection cannot make its auto-delete queue exclusive later', async (t) => {
  const broker = await ProbeBroker.start([]);
  const client = await broker.run(broker.connect());
  await broker.run(client.request('SUBSCRIBE', { id: 'a', destination: '/queue/q', 'auto-delete': 'true' }));
  const subscribing = client.request('SUBSCRIBE', { id: 'b', destination: '/queue/q', exclusive: 'true' });
  await t.rejects(broker.run(subscribing), { message: /can't become exclusive/ });
});

for (const [command, forms, probes] of [
  ['SEND', sendForms, sendProbes],
  ['SUBSCRIBE', subscriptionForms, subscribeProbes],
  ['UNSUBSCRIBE', subscriptionForms, unsubscribeProbes],
  ['ACK', subscriptionForms, ackProbes],
  ['NACK', subscriptionForms, nackProbes],
] as const) {
  t.test(`each header of ${command} is obeyed, refused or without effect, as its table says`, async (t) => {
    for (const row of headerMatrices[command].rows as readonly Row[]) {
      const title = `${row.rule.names[0]}:${row.example}`;
      const probe = findProbe(command, row, probes);
      const faults = probe === undefined ? ['it has no probe'] : await findFaults(command, row, forms, probe);
      t.same(faults, [], title);
    }
  });
}
