import { readFileSync, writeFileSync } from 'node:fs';

import { pageOf, parseNetworks, readOutcomes, writeOutcomes } from '@lockstep/test/compatibility';

import { observeBehaviours } from '../compatibility/behaviours.ts';
import { observeNetworks } from '../compatibility/networks.ts';
import { stopAtSignal } from '../compatibility/observation.ts';
import { measurement } from '../measurements.ts';
import { list } from '../shared/command-line.ts';

const program = measurement(
  'compatibility',
  "Observes the behaviour of single brokers. With --networks, counts messages in networks of three brokers while consumers move, links form a ring, and a broker is killed (ten minutes). Installs Debian's packages of the other brokers. The exit code is 1 if a difference between brokers has no note, or if single brokers behave differently from the recorded outcomes and --write is missing.",
)
  .argument('[parts...]', 'only behaviours or trials with one of these in their names')
  .option('--peers', 'also observe ActiveMQ and RabbitMQ', false)
  .option('--networks', 'observe networks of Lockstep and of ActiveMQ instead', false)
  .option('--only <systems>', 'only these systems, with commas between them', list, [])
  .option('--write', 'record the outcomes, keep the others, and write docs/reference/compatibility.md', false)
  .parse();
const [parts] = program.processedArgs;
const { peers, networks, only, write } = program.opts();

const file = new URL('../../docs/reference/compatibility.md', import.meta.url);
const page = readFileSync(file, 'utf8');
const observation = {
  wants: (name: string) => parts.length === 0 || parts.some((part) => name.includes(part)),
  wantsSystem: (name: string) => (only.length === 0 ? networks || peers || name === 'Lockstep' : only.includes(name)),
  stopAtSignal,
};

if (networks) {
  const tallies = new Map([...parseNetworks(page), ...(await observeNetworks(observation))]);
  if (write) writeFileSync(file, pageOf(readOutcomes(), tallies));
} else {
  const { outcomes, agrees, isExplained } = await observeBehaviours(readOutcomes(), observation);
  if (write) {
    writeOutcomes(outcomes);
    writeFileSync(file, pageOf(outcomes, parseNetworks(page)));
  }
  process.exitCode = isExplained && (agrees || write) ? 0 : 1;
}
