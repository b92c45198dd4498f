/**
 * A program that prints as JSON how many functions of the product run for small events in the simulation. V8 counts
 * them, so the result is the same on every machine.
 */
import { Session } from 'node:inspector/promises';

import type { BrokerNode } from '@lockstep/node';

import { TurnStage } from './turn-stage.ts';

const inspector = new Session();
inspector.connect();
await inspector.post('Profiler.enable');
await inspector.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });

/** Returns the calls since the last time. */
async function takeCalls(): Promise<number> {
  const { result } = await inspector.post('Profiler.takePreciseCoverage');
  return result
    .filter(({ url }) => /\/packages\/(?!testkit)[^/]+\/src\//.test(url))
    .flatMap(({ functions }) => functions)
    .reduce((calls, { ranges }) => calls + ranges[0]!.count, 0);
}

/** Returns the average calls of the event. */
async function countCalls(event: () => Promise<void>): Promise<number> {
  const repeats = 20;
  await event();
  await takeCalls();
  for (let i = 0; i < repeats; i++) await event();
  return Math.round((await takeCalls()) / repeats);
}

// With a policy, the nodes also check for alarms and keep a history.
const stage = await TurnStage.start(3, [{ match: '/topic/other', retain: 1 }]);
const producer = await stage.connect(stage.master);
await stage.pass(5000);

/** An advisory without subscribers asks for a turn, and gives it nothing to do. */
async function runEmptyTurn(node: BrokerNode): Promise<void> {
  await stage.ask(async () => node.publishAdvisory({ kind: 'FULL', destination: null, details: {} }));
  await stage.pass(0);
}

const { master, slave } = stage;
const calls = {
  'an empty turn of the master': await countCalls(() => runEmptyTurn(master)),
  'an empty turn of a slave': await countCalls(() => runEmptyTurn(slave)),
  'a second of three idle nodes': await countCalls(() => stage.pass(1000)),
  'a SEND with its receipt on three nodes': await countCalls(() =>
    stage.request([producer], () => 'SEND\ndestination:/queue/orders\nreceipt:r\n\nhello\0'),
  ),
};
process.stdout.write(JSON.stringify(calls));
