import { randomInt } from 'node:crypto';
import { join } from 'node:path';

import { fuzzTargets } from '@lockstep/test/fuzz';
import { mutants } from '@lockstep/test/simulation';

import { parts, planPieces } from './nightly/pieces.ts';
import type { Piece } from './nightly/pieces.ts';
import { NightlyRecord } from './nightly/record.ts';
import { pendingPieces, runPieces, summarise, unfinishedExitCode } from './nightly/run-pieces.ts';
import type { PieceOutcome } from './nightly/run-pieces.ts';
import { Argument, commandOf, decimal, print } from './shared/command-line.ts';
import { prepare } from './testing/prepare.ts';
import { ProcessRunner } from './testing/run-files.ts';
import { TapReport } from './testing/tap-report.ts';

const root = join(import.meta.dirname, '..');

const program = commandOf(
  'nightly',
  `Runs what the gate leaves out, and searches for new bugs. It records each finished piece for the commit, and continues there the next time. The exit code is 1 after a failure, and otherwise ${unfinishedExitCode} while pieces are left. \`bash .ci/run nightly\` takes the same arguments, and first installs what the tests need.`,
)
  .addArgument(new Argument('[parts...]', 'run only these parts').choices(parts))
  .option('--minutes <n>', 'start no piece after this time; 0 only prints the summary', decimal, Infinity)
  .option('--only <text>', 'run only the pieces with this text in their name', '')
  .option('--retry', 'run failed pieces again', false)
  .option('--restart', 'discard the record of this commit, and draw new seeds', false)
  .parse();
const [named] = program.processedArgs;
const { minutes, only, retry, restart } = program.opts();
const isTimeUp = (): boolean => performance.now() >= minutes * 60_000;

async function runPiece(runner: ProcessRunner, piece: Piece): Promise<PieceOutcome> {
  if ('script' in piece) {
    const { output, failure, cpuSeconds } = await runner.runProgram(piece.script, piece.secondsMax);
    const failed = failure === null ? 0 : 1;
    const outcome = { passed: 1 - failed, failed, cpuSeconds, output: output + (failure ?? '') };
    return piece.part === 'coverage' ? { ...outcome, report: output.match(/^coverage of .*/gm) ?? [] } : outcome;
  }
  const { lines, cpuSeconds } = await runner.runGroup(piece.group);
  const printed: string[] = [];
  const report = new TapReport((line) => printed.push(line));
  for (const line of lines) report.line(line);
  return { ...report.counts(), cpuSeconds, output: printed.join('\n') };
}

// The tests inherit this variable.
process.env['SHORT_RUN'] = '0';
// The first seed lies above the seeds of the gate, and above the known seeds.
const record = new NightlyRecord(root, randomInt(1000, 1_000_000) * 1000, restart);
const pieces = planPieces({
  root,
  firstSeed: record.firstSeed,
  mutants: mutants.filter(({ trial }) => trial === undefined).map(({ name }) => name),
  fuzzTargets: fuzzTargets().map(({ name }) => name),
}).filter(({ part, name }) => (named.length === 0 || named.includes(part)) && name.includes(only));
if (pieces.length === 0) program.error(`error: no piece has '${only}' in its name`);

const pending = pendingPieces(pieces, record, retry);
const subject = record.commit ?? 'a working tree with changes, which no later run continues';
print(`# nightly run of ${subject}: ${pending.length} of ${pieces.length} pieces to do, from seed ${record.firstSeed}`);
if (!isTimeUp()) {
  const groups = pending.flatMap((piece) => ('group' in piece ? [piece.group] : []));
  const runner = await ProcessRunner.open(await prepare(root, groups));
  await runPieces(pending, record, { run: (piece) => runPiece(runner, piece), isTimeUp, print });
  runner.close();
}
const { lines, exitCode } = summarise(pieces, record);
print(`\n=== summary of ${record.folder}`);
for (const line of lines) print(line);
process.exitCode = exitCode;
