import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { convertFiles } from '@lockstep/convert';
import { createBroker } from '@lockstep/server';
import type { Test } from 'tap';
import { parse } from 'yaml';

import { until } from '../../harness/until.ts';
import type { Java } from '../../jms/java.ts';
import { JmsObserver } from './jms-observer.ts';
import { silenceMs, StompObserver } from './observe.ts';
import type { Difference, Observer, Scenario, Traffic } from './scenario.ts';

/** The brokers agree only if neither has delivered anything for this long. */
const quietMs = 300;

/** `CONVERSION_SEEDS=7,10-19` selects other seeds than the first `count`. */
export function seedBatches(count: number): readonly (readonly number[])[] {
  const seeds = (process.env['CONVERSION_SEEDS'] ?? `1-${count}`).split(',').flatMap((range) => {
    const [first = 1, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, i) => first + i);
  });
  const size = 40;
  return Array.from({ length: Math.ceil(seeds.length / size) }, (_, i) => seeds.slice(i * size, (i + 1) * size));
}

async function convertScenario({ files, isOneBroker }: Scenario): Promise<ReadonlyMap<string, string>> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'conversion-'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(directory.path, name), text);
  const paths = Object.keys(files).map((name) => join(directory.path, name));
  return (await convertFiles(paths, {}, isOneBroker)).contents;
}

/** Starts the converted broker with its settings, but on a free port, and without the link and the log. */
async function startConverted(contents: ReadonlyMap<string, string>): ReturnType<typeof createBroker> {
  const node = parse(contents.get('lockstep.yaml')!) as { readonly listeners: readonly object[] };
  const settings = parse(contents.get('broker.yaml')!) as object;
  const listeners = [{ ...node.listeners[0], stomp: '127.0.0.1:0' }];
  const unused = { data: undefined, admin: undefined, links: undefined, log: {} };
  return createBroker({ ...node, ...settings, ...unused, listeners });
}

function compareMessages({ sends }: Traffic, there: Observer, here: Observer): readonly Difference[] {
  return sends.flatMap((send, i): readonly Difference[] => {
    if (there.accepted[i] !== here.accepted[i])
      return [{ send, place: null, there: Number(there.accepted[i]), here: Number(here.accepted[i]) }];
    return [...there.deliveries]
      .map(([place, counts]) => ({
        send,
        isRefused: !here.accepted[i],
        place,
        there: counts[i] ?? 0,
        here: here.deliveries.get(place)![i] ?? 0,
      }))
      .filter((counts) => counts.there !== counts.here);
  });
}

/**
 * Converts the scenario, and gives the old broker at `port` and the converted one the same logins and frames. With
 * `java`, the clients use JMS.
 */
export async function compareBrokers(t: Test, scenario: Scenario, port: number, java?: Java): Promise<void> {
  const { seed, host, probes, traffic, calls = [], excuses } = scenario;
  const contents = await convertScenario(scenario);
  const todo = /^## To do\n(.*?)^## /ms.exec(contents.get('report.md')!)![1]!.split(/^(?=- )/m);
  const isUnlisted = (difference: Difference): boolean =>
    !excuses(difference).some((excuse) => todo.some((item) => excuse.test(item)));
  const broker = await startConverted(contents);
  const observe = (at: number): Observer => (java ? new JmsObserver(java, at) : new StompObserver(at, host));
  const [there, here] = [observe(port), observe(Number(new URL(broker.url).port))];
  t.teardown(async () => {
    for (const observer of [there, here]) await observer.close();
    await broker.close();
  });
  const repeat = `CONVERSION_SEEDS=${seed} node ${process.argv[1]}`;
  const details = { repeat, input: scenario.files, settings: contents.get('broker.yaml') };

  const differences: Difference[] = [];
  for (const probe of probes) {
    const [isAcceptedThere, isAcceptedHere] = await Promise.all([there.accepts(probe), here.accepts(probe)]);
    if (isAcceptedThere !== isAcceptedHere)
      differences.push({ probe, isAcceptedHere, refusal: (isAcceptedHere ? there : here).lastError });
  }
  if (there instanceof JmsObserver && here instanceof JmsObserver)
    for (const call of calls)
      t.same(await here.call(call), await there.call(call), `${call.responder} answers ${call.requester}`, details);
  if (traffic !== null) {
    const lost = await Promise.all([there.countLostDeliveries(traffic), here.countLostDeliveries(traffic)]);
    t.equal(lost[1], lost[0], 'a message outlasts as many lost connections', details);
    await Promise.all([there.run(traffic), here.run(traffic)]);
    await until('both brokers to deliver all messages', () => {
      const silentMs = performance.now() - Math.max(there.lastDeliveryMs, here.lastDeliveryMs);
      return (
        silentMs >
        (compareMessages(traffic, there, here).some(isUnlisted) ? silenceMs : quietMs + (traffic.redeliveryMs ?? 0))
      );
    });
    differences.push(...compareMessages(traffic, there, here));
  }
  const unlisted = differences.filter(isUnlisted).map((difference) => JSON.stringify(difference));
  t.same(unlisted, [], `the report lists all ${differences.length} differences`, details);
}
