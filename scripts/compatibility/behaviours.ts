import {
  behaviours,
  columns,
  comparedExchanges,
  observeAll,
  rabbitMqPolicies,
  sections,
  startActiveMq,
  startLockstep,
  startRabbitMq,
  summary,
  unexplained,
} from '@lockstep/test/compatibility';
import type { Outcomes, RunningServer, Server } from '@lockstep/test/compatibility';

import { print } from '../shared/command-line.ts';
import type { Observation } from './observation.ts';

const starts: Readonly<Record<Server['name'], () => Promise<RunningServer>>> = {
  Lockstep: startLockstep,
  ActiveMQ: async () => startActiveMq({ advisories: true }),
  RabbitMQ: async () => {
    const server = await startRabbitMq(null, { exchanges: comparedExchanges });
    try {
      for (const policy of rabbitMqPolicies) await server.control(...policy);
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  },
};

/**
 * Observes how single brokers behave. Returns the outcomes, with those of `written` where nothing new was observed, and
 * whether they agree with `written` and have notes wherever brokers differ.
 */
export async function observeBehaviours(
  written: Outcomes,
  { wants, wantsSystem, stopAtSignal }: Observation,
): Promise<{ readonly outcomes: Outcomes; readonly agrees: boolean; readonly isExplained: boolean }> {
  const outcomes = { ...written };
  let different = 0;
  for (const name of columns.filter(wantsSystem)) {
    print(`starting ${name}`);
    const server = await starts[name]();
    const stop = stopAtSignal(server);
    try {
      const wanted = behaviours.filter(({ id }) => wants(id));
      const observed = await observeAll(wanted, server, written[name], ({ id }, outcome) => {
        const known = written[name].get(id);
        if (known !== outcome) different++;
        const note = known === outcome ? '' : `   (recorded: ${known ?? 'nothing'})`;
        print(`${name.padEnd(9)} ${id.padEnd(32)} ${outcome}${note}`);
      });
      outcomes[name] = new Map([...written[name], ...observed]);
    } finally {
      await stop();
    }
  }
  print(summary(sections, outcomes));
  if (different > 0) print(`${different} outcomes differ from test/compatibility/outcomes.json`);
  const bare = unexplained(sections, outcomes);
  for (const { id } of bare) {
    const seen = columns.map((name) => `${name}: ${outcomes[name].get(id) ?? 'unknown'}`);
    print(`no note explains the difference: ${id}: ${seen.join('; ')}`);
  }
  return { outcomes, agrees: different === 0, isExplained: bare.length === 0 };
}
