/** A hub whose own prices fill its queue for Lyon, which is behind a slow line. */
import type { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { cut, numbered, send, subscribeFor } from './outage-steps.ts';

export interface SlowBranch {
  readonly network: Network;
  /** The subscribers of Nice's /topic/alerts. */
  readonly alerts: Readonly<Record<'hub' | 'metz' | 'lyon', RawClient>>;
  /** Lets Lyon's backlog drain. */
  readonly speedUp: () => Promise<void>;
}

const settings = { destinations: [{ match: '/forward/lyon', maxMessages: 1000, whenFull: 'drop-oldest' }] };

/** Resolves when Lyon has returned. */
export async function startSlowBranch(teardown: (network: Network) => void): Promise<SlowBranch> {
  const plan = [
    { name: 'hub', settings },
    { name: 'lyon', links: [{ to: 'hub', bytesPerSecond: '4KiB' }] },
    { name: 'metz', links: ['hub'] },
    { name: 'nice', links: ['hub'] },
  ];
  const network = await Network.start(plan);
  teardown(network);
  const alerts = {
    hub: await subscribeFor(network, 'hub', '/topic/alerts', ['nice']),
    metz: await subscribeFor(network, 'metz', '/topic/alerts', ['nice']),
    lyon: await subscribeFor(network, 'lyon', '/topic/alerts', ['nice']),
  };
  await subscribeFor(network, 'lyon', '/topic/prices', ['hub']);
  const heal = await cut(network, 'lyon', 'hub');
  await send(network.port('hub'), '/topic/prices', numbered('p', 1000), 2000);
  heal();
  await network.linked('lyon');
  await until('Nice to reach Lyon', async () => {
    const away = (await network.ask('nice', '/api/v1/backlogs')) as readonly unknown[] | null;
    return away?.length === 0;
  });
  return { network, alerts, speedUp: async () => network.relink('lyon', ['hub']) };
}
