import { readFileSync, writeFileSync } from 'node:fs';

import type { Server } from './server.ts';

/** The observed outcomes of each server, by the id of the behaviour. */
export type Outcomes = Readonly<Record<Server['name'], ReadonlyMap<string, string>>>;

const file = new URL('outcomes.json', import.meta.url);

/** Reads the recorded outcomes, with which the tests compare the program. */
export function readOutcomes(): Outcomes {
  const recorded = JSON.parse(readFileSync(file, 'utf8')) as Record<Server['name'], Record<string, string>>;
  const of = (name: Server['name']): ReadonlyMap<string, string> => new Map(Object.entries(recorded[name]));
  return { Lockstep: of('Lockstep'), ActiveMQ: of('ActiveMQ'), RabbitMQ: of('RabbitMQ') };
}

/** Replaces the recorded outcomes. */
export function writeOutcomes(outcomes: Outcomes): void {
  const servers = Object.entries(outcomes).map(([name, byId]) => [name, Object.fromEntries(byId)]);
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(servers), null, 2)}\n`);
}
