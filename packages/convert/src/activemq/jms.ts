// What the report tells a team whose clients use JMS.
import { servesJms } from '../converted-broker.ts';
import type { ConvertedBroker } from '../converted-broker.ts';
import type { Report } from '../report.ts';
import type { Bean } from './beans.ts';

const MISSING = [
  'Blob messages, and advisories as Java objects.',
  'Clients with OpenWire before version 10, network connectors of other brokers, and `vm://`.',
  'Updates of the list of brokers (`updateClusterClients`). Name all nodes in the `failover:` URI.',
  'Prefetch sizes in a `policyEntry`. Set `jms.prefetchPolicy.all` in the URI.',
  'The details in docs/reference/jms-differences.md.',
];

/** Call it after the connectors are converted. A broker without OpenWire gets no such items. */
export function reportJmsGaps(source: Bean, broker: ConvertedBroker, report: Report): void {
  if (!servesJms(broker)) return;
  const lines = [
    'JMS clients keep their code: see docs/start/from-activemq-jms.md. Check whether they rely on one of these, which Lockstep lacks:',
    ...MISSING.map((one) => `- ${one}`),
  ];
  report.add(source.place, '', ['todo', lines.join('\n')]);
  if (broker.move !== undefined)
    report.add(source.place, '', [
      'todo',
      `The link \`${broker.move.name}\` fetches messages over STOMP, so those of JMS clients would lose their types and groups, and stream messages their content. If the queues have such messages, convert with --no-link, and empty the old broker first.`,
    ]);
  for (const policy of source.find('redeliveryPlugin').flatMap((plugin) => plugin.find('redeliveryPolicy')))
    report.add(policy.place, 'redeliveryPolicy', ['todo', describeRedelivery(policy)]);
  for (const connector of source.find('transportConnector')) {
    const updates = ['updateClusterClients', 'rebalanceClusterClients'].filter((name) => connector.flag(name) === true);
    if (updates.length > 0)
      connector.report(
        ['todo', 'JMS clients learn no addresses. Name all nodes in their `failover:` URI.'],
        ...updates,
      );
  }
}

/**
 * ActiveMQ's plugin takes over when the client's own policy has given a message up. Lockstep makes such a message a dead
 * letter at once, so the client has to make the plugin's attempts.
 */
function describeRedelivery(policy: Bean): string {
  const names = ['maximumRedeliveries', 'initialRedeliveryDelay', 'redeliveryDelay', 'maximumRedeliveryDelay'];
  const numbers = names.map((name) => [name, policy.number(name)] as const);
  const backoff = policy.flag('useExponentialBackOff') === true;
  const growth = backoff
    ? ([
        ['useExponentialBackOff', true],
        ['backOffMultiplier', policy.number('backOffMultiplier')],
      ] as const)
    : [];
  const options = [...numbers, ...growth].flatMap(([name, value]) =>
    value === undefined ? [] : [`jms.redeliveryPolicy.${name}=${value}`],
  );
  const query = ['jms.nonBlockingRedelivery=true', ...options].join('&');
  return `For a JMS consumer, only its own redelivery policy counts. A message that it gives up becomes a dead letter at once. For the attempts of this policy, add \`${query}\` to the URI of its consumers.`;
}
