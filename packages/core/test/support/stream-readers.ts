import { assert } from '@lockstep/kernel';

import { Broker, defaultPolicy } from '../../src/index.ts';
import type { BrokerOptions, DestinationPolicy, Effect, StreamLimits, StreamStart } from '../../src/index.ts';
import { bodyOf, send, subscribe, withOptions } from './test-bench.ts';
import type { Bench, UnsentRequest } from './test-bench.ts';

export const unlimited: StreamLimits = { ageMs: 0, bytesMax: 0 };
export const hour = 3_600_000;
let readers = 0;

export function read(
  destination: string,
  start: StreamStart,
  prefetch = 1000,
  name: string = `r${++readers}`,
): UnsentRequest {
  return withOptions(subscribe(name, 1, destination, prefetch), { start });
}

export function write(body: string, limits: StreamLimits = unlimited, from = 'p'): UnsentRequest {
  return { ...send(from, '/queue/s', body), stream: limits } as UnsentRequest;
}

export function sendAll(destination: string, bodies: string): UnsentRequest[] {
  return bodies.split(' ').map((body) => send('p', destination, body));
}

/** The bodies, with `!` before those that follow a gap. */
export function got(effects: readonly Effect[]): string {
  return effects
    .flatMap((one) => (one.type === 'deliver' ? [(one.isGap ? '!' : '') + bodyOf(one.message)] : []))
    .join(' ');
}

export function offsets(effects: readonly Effect[]): number[] {
  return effects.flatMap((one) => (one.type === 'deliver' ? [one.message.position] : []));
}

export function startOf(effects: readonly Effect[]): { offset: number; isGap: boolean; origin: string } {
  return effects.flatMap((one) => (one.type === 'reply' && one.start ? [one.start] : []))[0]!;
}

export function refusalOf(effects: readonly Effect[]): string | undefined {
  return effects.flatMap((one) => (one.type === 'reply' && one.refusal ? [one.refusal.message] : []))[0];
}

export function topics(policy: Partial<DestinationPolicy>): Partial<BrokerOptions> {
  const whole = { ...defaultPolicy, ...policy };
  return {
    policyOf: (name) => (name.startsWith('/topic/') ? whole : defaultPolicy),
    retainedTopics: () => ['/topic/>'],
  };
}

export function depthOf(bench: Bench, queue: string): number {
  return bench.broker.status.describeQueue(queue).depth;
}

export function restart(bench: Bench): void {
  const broker = new Broker({ ...bench.options, run: `run${++readers}` });
  const restore = broker.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  assert(broker.replica.digest() === bench.broker.replica.digest(), 'a snapshot has the whole state');
  bench.replaceBroker(broker);
}
