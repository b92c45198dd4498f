import { clientVersions, jmsEvents, jmsFailOver } from '@lockstep/test/chaos';

import { measureScenario, printSummary } from '../harness/scenario-runs.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';

const {
  rounds,
  event: chosen,
  client: version,
  others,
} = measurement(
  'jms-failover',
  `Nine JMS applications with a failover: URI are at one node of three, which have the default timeouts. For each round, this prints the longest time in which each application has completed no step, and the rules that were broken. It needs \`bash .ci/examples jms-driver\`.

kill-master                      the master gets SIGKILL, and the clients are at a slave
kill-own-slave, kill-own-master  the clients' node gets SIGKILL
rolling                          each node in turn is restarted cleanly
stop-own-slave, stop-own-master  the clients' node gets SIGSTOP
pause                            the clients get SIGSTOP for 20 s, and must keep their connections
no-majority                      the clients are at the master, and both slaves get SIGSTOP for 35 s`,
)
  .option('--rounds <n>', 'how often each happens', wholeNumber, 3)
  .addOption(new Option('--event <name>', 'what happens (default: each in turn)').choices(jmsEvents))
  .addOption(new Option('--client <version>', 'the Java client').choices(clientVersions).default('6' as const))
  .option('--others <n>', 'messages that other clients send in a second', wholeNumber, 0)
  .parse()
  .opts();

for (const event of chosen === undefined ? jmsEvents : [chosen]) {
  const onPauses = (pausesMs: Readonly<Record<string, number>>, reached: number): void => {
    const each = Object.entries(pausesMs).map(([name, ms]) => `${name.replace('jms.', '')} ${Math.round(ms)}`);
    print(`${event}, pauses in ms: ${each.join(', ')}; others: ${Math.round(reached)} messages a second`);
  };
  for (let round = 1; round <= rounds; round++)
    printSummary(await measureScenario(jmsFailOver(event, { version, othersPerSecond: others, onPauses }), round));
}
