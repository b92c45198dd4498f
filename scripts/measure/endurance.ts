import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

import { Brokers, memoryBytesMax } from '../endurance/brokers.ts';
import { endure } from '../endurance/endure.ts';
import type { Round } from '../endurance/endure.ts';
import { judgeRounds } from '../endurance/judge-rounds.ts';
import { fillingChurn } from '../endurance/name-churn.ts';
import { formatTable } from '../harness/table.ts';
import { measurement } from '../measurements.ts';
import { print, wholeNumber } from '../shared/command-line.ts';

const { minutes, messages, rounds, read } = measurement('endurance')
  .option('--minutes <n>', 'length of the run', wholeNumber, 120)
  .option('--messages <n>', 'messages in a round', wholeNumber, 6000)
  .option('--rounds <file>', 'where the figures of each round go, one JSON object a line', '.lockstep/endurance.jsonl')
  .option('--read', 'judge the figures in that file, without a run', false)
  .parse()
  .opts();
const file = resolve(rounds);
/** The most violations of a round that are printed. The file has all of them. */
const shownMax = 10;

async function run(): Promise<void> {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, '');
  const brokers = await Brokers.start();
  let isWell = false;
  try {
    const broken: string[] = [];
    const onRound = (round: Round): boolean => {
      appendFileSync(file, `${JSON.stringify(round)}\n`);
      for (const what of round.broken.slice(0, shownMax)) print(`round ${round.round}: ${what}`);
      broken.push(...round.broken);
      return round.hours * 60 >= minutes;
    };
    const brokenToStaying = await endure(brokers, {
      permanentMessages: 2000,
      messagesPerRound: messages,
      firstChurn: fillingChurn,
      churnPerRound: { names: 300, users: 3 },
      paceMs: 2000,
      isDisturbed: (round) => round % 3 === 2,
      isOver: onRound,
    });
    for (const what of brokenToStaying) print(`permanent clients: ${what}`);
    broken.push(...brokenToStaying);
    print(`violations: ${broken.length}`);
    isWell = broken.length === 0;
  } finally {
    await brokers.stop(!isWell);
    if (!isWell) print(`logs and data: ${brokers.directories.join(', ')}`);
  }
  if (!isWell) process.exitCode = 1;
}

if (!read) await run();
const all = readFileSync(file, 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line) as Round);
const judged = judgeRounds(all);
const figure = (value: number): string => value.toFixed(2);
const rows = judged.map(({ quantity, node, verdict, median, most, trend, tolerance }) => {
  const interval = `${figure(trend.atLeast)} to ${figure(trend.atMost)}`;
  return [quantity, node, verdict, ...[median, most, trend.perHour].map(figure), interval, figure(tolerance)];
});
print(
  formatTable(['quantity', 'node', 'verdict', 'median', 'most', 'per hour', '99 % interval', 'tolerated'], rows, 3),
);
if (judged.some(({ verdict }) => verdict === 'grows')) process.exitCode = 1;
const peak = Math.max(...all.flatMap(({ nodes }) => Object.values(nodes).map(({ residentBytes }) => residentBytes)));
if (peak > memoryBytesMax) {
  print(`a node used ${Math.round(peak / 1024 / 1024)} MiB of memory`);
  process.exitCode = 1;
}
