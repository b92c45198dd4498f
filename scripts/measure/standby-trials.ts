import { spawnSync } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { runTakeoverTrial } from '@lockstep/test/chaos';

import { measurement } from '../measurements.ts';
import { print, wholeNumber } from '../shared/command-line.ts';

const { takeovers, rate, nodes, roundTrip, loss } = measurement(
  'standby-trials',
  'Each site is a network namespace, and its nodes have TLS and users. At a random time the line is cut, and the site that serves confirms some more messages and gets SIGKILL. The other one takes over, and the first returns as the standby site. A planned switch comes last. Fails if a confirmed message is neither delivered nor in the file of `members rejoin` from the longest log, if any such file has one from before the reported time, if one comes out of order or again without a mark, or if no takeover has lacked a message. Needs python3, iproute2, /dev/net/tun and the right to make user namespaces.',
)
  .option('--takeovers <n>', 'how often a site is lost', wholeNumber, 6)
  .option('--rate <n>', 'messages per second', wholeNumber, 2000)
  .option('--nodes <n>', 'nodes at each site, up to 3', wholeNumber, 3)
  .option('--round-trip <ms>', 'of the line', wholeNumber, 100)
  .option('--loss <percent>', 'of the packets in each direction', Number, 1)
  .parse()
  .opts();

const isInside = 'STANDBY_TRIALS_HAVE_NAMESPACES';

if (process.env[isInside] === undefined) {
  const command = [
    '--user',
    '--map-root-user',
    '--net',
    '--mount',
    process.execPath,
    fileURLToPath(import.meta.url),
    ...process.argv.slice(2),
  ];
  process.exitCode =
    spawnSync('unshare', command, { env: { ...process.env, [isInside]: 'yes' }, stdio: 'inherit' }).status ?? 1;
} else {
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-sites-'));
  print(`data and logs: ${directory}`);
  const line = { roundTripMs: roundTrip, loss: loss / 100, nodesPerSite: nodes };
  const problems = await runTakeoverTrial({ ...line, directory, takeovers, rate, print });
  for (const problem of problems.slice(0, 20)) print(problem);
  print(`${problems.length} problems`);
  if (problems.length > 0) process.exitCode = 1;
  else await rm(directory, { recursive: true });
}
