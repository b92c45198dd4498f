import type { Test } from 'tap';

import { FailoverConsumer, FailoverProducer } from './failover-clients.ts';
import { DeliveryChecker } from './delivery-checker.ts';
import { ProcessCluster } from './process-cluster.ts';
import type { ProcessClusterOptions } from './process-cluster.ts';
import { until } from './until.ts';

const noViolations = { lost: [], phantoms: [], unmarkedRedeliveries: [], reordered: [], duplicates: [] };

/**
 * Runs producers and consumers on a cluster of three processes during `faults`, and then checks that all delivery guarantees hold.
 * `progress` resolves after this many further receipts.
 */
export async function underLoad(
  t: Test,
  faults: (cluster: ProcessCluster, progress: (more: number) => Promise<void>) => Promise<void>,
  options: ProcessClusterOptions = {},
): Promise<void> {
  const cluster = await ProcessCluster.start(options);
  t.teardown(async () => cluster.stop(!t.passing()));
  t.comment(`logs in ${cluster.directory} if this fails`);
  const checker = new DeliveryChecker();
  const shared = { uri: cluster.failoverUri, ca: cluster.ca, destination: '/queue/nothing-lost', checker };
  const producers = ['p1', 'p2', 'p3'].map((name) => new FailoverProducer({ ...shared, name, window: 20 }));
  const consumers = ['c1', 'c2', 'c3'].map((name) => new FailoverConsumer({ ...shared, name, prefetch: 50 }));
  const progress = async (more: number): Promise<void> => {
    const goal = checker.receipts + more;
    await until(`${more} more receipts`, () => checker.receipts >= goal);
  };
  await progress(500);
  await faults(cluster, progress);
  await Promise.all(producers.map(async (producer) => producer.stop()));
  await until('every receipted message to arrive', () => checker.complete).catch(() => undefined);
  for (const consumer of consumers) consumer.stop();
  t.comment(`${checker.receipts} receipts, ${checker.deliveries} deliveries, ${checker.resent} sent again`);
  t.same(checker.report(), noViolations);
}
