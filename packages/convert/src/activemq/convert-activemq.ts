import { hasWildcard } from '@lockstep/core';
import { isNamedQueue } from '@lockstep/kernel';

import { allowDefaultBodies, formatSize, keepXaRecovery, mebibyte, newBroker, toId } from '../converted-broker.ts';
import type { ConvertedBroker } from '../converted-broker.ts';
import { isPlaceholder, lastPartOf, refuse } from '../input-files.ts';
import type { InputFile } from '../input-files.ts';
import { HIDDEN, listDifferences } from '../report.ts';
import type { Verdict } from '../report.ts';
import { convertActiveMqAccess, reportVirtualQueues } from './access.ts';
import { readBeans } from './beans.ts';
import type { Bean } from './beans.ts';
import { convertDestinations, destinationsIn } from './destinations.ts';
import { readProperties, splitList } from './logins.ts';
import type { Sources } from './logins.ts';
import { reportJmsGaps } from './jms.ts';
import { convertMove } from './move.ts';
import { convertNetwork, convertTransports, defaultBodyBytes } from './transports.ts';

/** The lowest valid `journal.hardLimitBytes`: eight segments of the default size. */
const storeBytesMin = 512 * mebibyte;

/** The `storeUsage` of ActiveMQ's example file, which ActiveMQ lowers to the free space of the disk. */
const stockStoreBytes = 100 * 1024 * mebibyte;

/** About the link that fetches the old broker's messages. */
interface MoveWishes {
  /** The user as whom the link logs in at ActiveMQ. */
  readonly login?: string | undefined;
  /** False: the settings get no such link. */
  readonly hasLink?: boolean | undefined;
}

const DIFFERENCES = [
  'A message without the header `persistent` is stored, and becomes a dead letter when a consumer rejects it. So does a non-persistent message that a topic has passed to a queue or a durable subscription. ActiveMQ drops them then, unless `processNonPersistent` is set.',
  'Each copy of a message, such as those in the queues of a virtual or composite topic, becomes a dead letter of its own. ActiveMQ keeps only the first one in a shared dead letter queue.',
  'A topic subscriber whose backlog exceeds `limits.topicBacklogBytes` never slows down producers: `slowSubscriber` applies.',
  "A durable subscription belongs to the user who created it. Only this user can change or delete it. A user who lacks one of that user's groups gets an ERROR for it.",
  'The advisories include an audit trail. `permissions` opens it only to administrators, so other users cannot subscribe to all of ActiveMQ.Advisory.> at once.',
  'A permission for all topics does not grant the advisories. Their readers need an entry for ActiveMQ.Advisory.>, or `watch`.',
  'A message with a higher `priority` overtakes others in every queue. At ActiveMQ, it does so only with `prioritizedMessages`.',
  'A message with `AMQ_SCHEDULED_DELAY` or another schedule always waits for its time. At ActiveMQ, it does so only with `schedulerSupport`.',
  'Users with `admin` for any destination can log in at the admin port, and see the members, links and totals of the broker there.',
];

/** Verdicts on what is not converted. The first one that matches `ELEMENT/ELEMENT@ATTRIBUTE` applies. */
const EXPLANATIONS: readonly (readonly [RegExp, ...Verdict])[] = [
  [
    /@(?:id|class|(?:init|destroy)-method|depends-on|lazy-init|scope|start\w*|\w*Shutdown\w*|destroyApplication\w+|vmConnectorURI)$|shutdownHooks/,
    'unneeded',
    'It concerns only Java and Spring.',
  ],
  [
    /@memoryLimit$/,
    'todo',
    'It has no equivalent: ActiveMQ keeps further messages on disk, and so does Lockstep. To limit a queue, set `maxMessages` or `maxBytes` in `destinations`.',
  ],
  [
    /@(?:producerFlowControl|sendFailIfNoSpace)$/,
    'unneeded',
    'Producers wait only for a full queue or disk. `whenFull: reject` in `destinations` gives them an ERROR at once.',
  ],
  [
    /@(?:gcInactiveDestinations|gcWithNetworkConsumers|inactiveTime?outBeforeGC|schedulePeriodForDestinationPurge)$/,
    'unneeded',
    'Queues that are empty and unused are always removed.',
  ],
  [/@offlineDurableSubscriber/, 'todo', 'Set `deleteIdle` for the topics in `destinations`.'],
  [
    /@(?:schedulerSupport|prioritizedMessages|advisorySupport|enableStatistics|useVirtualTopics|expireMessagesPeriod)$/,
    'unneeded',
    'It is always on.',
  ],
  [
    /@\w*[Pp]refetch\w*$/,
    'todo',
    'Consumers set their window with `activemq.prefetchSize` on SUBSCRIBE, or with `jms.prefetchPolicy.all` in the URI of a JMS client.',
  ],
  [
    /@allConsumersExclusiveByDefault$/,
    'todo',
    'Consumers ask for it with `activemq.exclusive:true` on SUBSCRIBE, or with `jms.exclusiveConsumer=true` in the URI of a JMS client.',
  ],
  [
    /@alwaysRetroactive$/,
    'todo',
    'Subscribers ask for it with `activemq.retroactive:true` on SUBSCRIBE, or with `jms.useRetroactiveConsumer=true` in the URI of a JMS client.',
  ],
  [/@(?:advisory|sendAdvisory)\w+$/, 'todo', 'See docs/operate/advisories.md for the advisories of Lockstep.'],
  [/@populateJMSXUserID$/, 'todo', 'Set `populateJMSXUserID: true` in broker.yaml if consumers trust `JMSXUserID`.'],
  [/JMSXUserID$/, 'unneeded', '`populateJMSXUserID` always takes the name that the login has verified.'],
  [
    /@(?:persistent|deleteAllMessagesOnStartup)$|memoryPersistenceAdapter/,
    'unneeded',
    'Queue messages are stored, unless their SEND has `persistent:false`.',
  ],
  [
    /@(?:enableJournalDiskSyncs|journalDiskSync\w+)$/,
    'unneeded',
    'Lockstep syncs before each receipt, once for all waiting messages. `journal.fsync` changes that.',
  ],
  [
    /jdbcPersistenceAdapter|replicatedLevelDB|[lL]ocker/,
    'todo',
    'Each node has its own journal in `data`. For fail-over, run three nodes: see docs/start/production-cluster.md.',
  ],
  [
    /persistence(?:Adapter|Factory)|@\w*[dD]ataDirectory$/,
    'converted',
    '`data: ./data`, a new directory for the journal, which needs no tuning. The messages in the old one are not read.',
  ],
  [
    /[sS]ystemUsage/,
    'unneeded',
    'Messages are in the journal, and the limits of memory follow from that of the machine: see docs/operate/sizing.md.',
  ],
  [/statisticsBrokerPlugin/, 'unneeded', 'Every node answers the requests for destinations and for the broker.'],
  [
    /managementContext|@useJmx$/,
    'unneeded',
    'The admin port has the console, an HTTP API, metrics and a read-only Jolokia in place of JMX.',
  ],
  [/@(?:update|rebalance)ClusterClients\w*$/, 'unneeded', 'CONNECTED names all nodes in the header `failover`.'],
  [/@(?:brokerId|useLocalHostBrokerName)$/, 'unneeded', '`broker` is the id.'],
  [/@(?:transport|network)ConnectorURIs$/, 'todo', 'Write these as `listeners` or `links`.'],
  [/networkBridgeFilterFactory/, 'unneeded', 'Messages always go back over a link if they are wanted there.'],
  [/publishedAddressPolicy/, 'todo', 'Set `advertise` of the listener.'],
  [/@maximum\w+AllowedPerConnection$/, 'todo', '`limits.subscriptions` limits the consumers of a connection.'],
  [
    /destinationPathSeparatorBroker/,
    'todo',
    'Only dots separate the levels of a name. Change the names that clients use.',
  ],
  [/@discoveryUri$|discoveryAgent/, 'todo', 'Lockstep does not announce itself. Give clients its address.'],
  [
    /pending(?:Queue|Subscriber|DurableSubscriber)Policy|noSubscriptionRecovery|@(?:optimizedDispatch|\w*[aA]udit\w*|useCache|max\w*PageSize|\w+HighWaterMark|lazyDispatch|reduceMemoryFootprint|useDedicatedTaskRunner|monitorConnectionSplits)$/,
    'unneeded',
    "It tunes ActiveMQ's own memory and threads.",
  ],
  [
    /dispatchPolicy/,
    'unneeded',
    'All subscribers get the messages of a producer in order, and the consumers of a queue take turns.',
  ],
  [
    /subscriptionRecoveryPolicy/,
    'todo',
    'Lockstep retains a number of messages. Set `retain` for the topic in `destinations`.',
  ],
  [
    /slowConsumerStrategy|messageEvictionStrategy/,
    'todo',
    'See `slowSubscriber` in `destinations` for topics, and `ack-timeout` on SUBSCRIBE for queues.',
  ],
  [/redeliveryPlugin/, 'unneeded', 'The broker always redelivers, and then applies `deadLetter`.'],
  [/runtimeConfigurationPlugin/, 'unneeded', '`lockstep settings apply` changes a running broker.'],
  [/loggingBrokerPlugin/, 'unneeded', 'See `log.level`, the audit trail and `lockstep explain`.'],
  [
    /mirroredQueue|@useMirroredQueues$/,
    'todo',
    'Let producers send to the queue and a topic at once: `/queue/A,/topic/B`, or in JMS `queue://A,topic://B`.',
  ],
  [
    /jmsBridgeConnectors/,
    'todo',
    'Add an entry to `links` if the other broker speaks STOMP: see docs/operate/networks.md.',
  ],
];

function explain(bean: Bean, attribute: string | null): Verdict {
  let path = attribute === null ? '' : `@${attribute}`;
  for (let above: Bean | null = bean; above !== null; above = above.parent) path = `/${above.name}${path}`;
  const [, ...verdict] = EXPLANATIONS.find(([pattern]) => pattern.test(path)) ?? [];
  if (verdict.length === 2) return verdict;
  if (attribute === null && /s$|Map$|Policy$/.test(bean.name)) return ['unneeded', 'It is empty.'];
  return ['todo', 'Lockstep has no such setting. Check whether your clients rely on it.'];
}

/** Reads a size as ActiveMQ does: its units are powers of 1024. */
export function parseSize(text: string | undefined): number | undefined {
  const [, digits, unit = ''] = /^(\d{1,15})\s*(?:([kmg])i?)?b?$/i.exec(text ?? '') ?? [];
  const bytes = Number(digits) * 1024 ** (unit === '' ? 0 : 'kmg'.indexOf(unit.toLowerCase()) + 1);
  return Number.isSafeInteger(bytes) && bytes > 0 ? bytes : undefined;
}

function convertUsage(source: Bean, broker: ConvertedBroker): void {
  for (const usage of source.find(/^(?:store|memory)Usage$/)) {
    const bytes = parseSize(usage.get('limit'));
    if (bytes === undefined) continue;
    if (usage.name === 'memoryUsage') {
      usage.report(['unneeded', 'Messages are on disk, and only their index must fit into memory.'], 'limit');
      continue;
    }
    if (bytes === stockStoreBytes) {
      usage.report(['unneeded', "It is ActiveMQ's default. SENDs are refused when the disk is 90 % full."], 'limit');
      continue;
    }
    broker.journal['hardLimitBytes'] = formatSize(Math.max(storeBytesMin, bytes));
    const remark = `${bytes < storeBytesMin ? ', the minimum' : ''}. It replaces the default limit, 90 % of the disk: remove it unless the disk has this much space.`;
    usage.report(['todo', `\`journal.hardLimitBytes: ${broker.journal['hardLimitBytes']}\`${remark}`], 'limit');
  }
  for (const usage of source.find('systemUsage')) {
    const waitMs = usage.number('sendFailIfNoSpaceAfterTimeout') ?? 0;
    if (waitMs <= 0) continue;
    broker.limits['sendWait'] = `${Math.min(86_400, Math.ceil(waitMs / 1000))}s`;
    usage.report(['converted', `\`limits.sendWait: ${broker.limits['sendWait']}\`.`], 'sendFailIfNoSpaceAfterTimeout');
  }
}

function convertUserId(source: Bean, broker: ConvertedBroker): void {
  const isPopulated = source.flag('populateJMSXUserID');
  if (isPopulated === undefined) return;
  broker.populateJMSXUserID = isPopulated || undefined;
  const verdict: Verdict = isPopulated
    ? ['converted', '`populateJMSXUserID: true`.']
    : ['unneeded', 'It is the default.'];
  source.report(verdict, 'populateJMSXUserID');
}

function convertBroker(source: Bean, sources: Sources, { login, hasLink = true }: MoveWishes): ConvertedBroker {
  const broker = newBroker();
  const name = source.get('brokerName') ?? 'localhost';
  if (name !== 'localhost' && !isPlaceholder(name)) broker.name = toId(name, broker.name);
  source.report(['converted', `\`broker: ${broker.name}\`.`], 'brokerName');

  const lists = source.children.filter((bean) => bean.name === 'destinations');
  const declared = lists.flatMap(destinationsIn).filter((one) => isNamedQueue(one) && !hasWildcard(one));
  for (const list of lists)
    list.reportAll([
      'unneeded',
      'The first SEND or SUBSCRIBE creates a destination. These queues need no `create` permission.',
    ]);

  const access = convertActiveMqAccess(source, declared, sources);
  broker.access = access && { ...access, hasAdvisories: true };
  const uri = convertTransports(source, broker);
  allowDefaultBodies(broker, defaultBodyBytes, source.place, sources.report);
  convertDestinations(source, declared, broker);
  reportVirtualQueues(source, broker, sources.report);
  convertUserId(source, broker);
  convertUsage(source, broker);
  convertNetwork(source, broker);
  if (hasLink) convertMove(source, broker, { uri, login }, sources.report);
  keepXaRecovery(broker, source.place, sources.report);
  reportJmsGaps(source, broker, sources.report);
  source.reportRest(explain);
  return broker;
}

/**
 * Reads the values of placeholders. They come from Spring's placeholder beans, from the properties files that these
 * beans name, and from other properties files on the command line.
 */
function readPlaceholders(root: Bean, placeholders: Map<string, string>, { xml, files, report }: Sources): void {
  const read = (file: InputFile): void => {
    for (const { place, key, value } of readProperties(file)) {
      placeholders.set(key, value);
      const isUsed = xml.text.includes(`\${${key}`);
      report.add(
        place,
        `${key}=${HIDDEN}`,
        isUsed ? ['converted', 'The value of its placeholder.'] : ['unneeded', 'No placeholder uses it.'],
      );
    }
  };
  for (const bean of root.children.filter((one) => /placeholder/i.test(one.get('class') ?? one.name))) {
    for (const { attributes } of bean.find('props'))
      for (const [key, value] of attributes) placeholders.set(key, value);
    const locations = splitList(bean.attributes.get('locations') ?? bean.attributes.get('location'));
    const missing = locations.filter((location) => {
      const file = files.find(location, xml);
      if (file !== undefined) read(file);
      return file === undefined;
    });
    const remark =
      missing.length === 0
        ? ''
        : ` ${missing.map(lastPartOf).join(', ')} is missing; settings that need it are under "To do".`;
    bean.reportAll([
      'converted',
      `Placeholders are filled in from properties files, not from the environment.${remark}`,
    ]);
  }
  const fillsPlaceholder = (file: InputFile): boolean =>
    readProperties(file).some(({ key }) => xml.text.includes(`\${${key}}`) || xml.text.includes(`\${${key}:`));
  for (const file of files.take((one) => one.name.endsWith('.properties') && fillsPlaceholder(one))) read(file);
}

function explainOutside(bean: Bean): Verdict {
  if (bean.name !== 'import')
    return [
      'unneeded',
      'This bean is not part of the broker. If it runs code, such as a Camel route, run that as a client.',
    ];
  if (/jetty/.test(bean.get('resource') ?? '')) return ['converted', '`admin: 127.0.0.1:8161` serves the console.'];
  return [
    'todo',
    'Imported files are not read. Copy beans to which the broker refers into this file. Run Camel routes as clients.',
  ];
}

/** Converts each broker in the file. @throws CommandError */
export function convertActiveMq({ xml, files, report }: Sources, move: MoveWishes): readonly ConvertedBroker[] {
  const placeholders = new Map<string, string>();
  const root = readBeans(xml, { report, placeholders });
  const sources = root.find('broker').filter((bean) => bean.find('broker').length === 0);
  if (sources.length === 0) refuse(xml.path, "the file has no <broker> element: name ActiveMQ's activemq.xml");
  readPlaceholders(root, placeholders, { xml, files, report });
  const brokers = sources.map((source) => convertBroker(source, { xml, files, report }, move));
  report.add(xml.name, '', listDifferences(DIFFERENCES));
  for (const bean of root.children) {
    if (sources.includes(bean) || /placeholder/i.test(bean.get('class') ?? bean.name)) continue;
    if (bean.find('broker').length === 0) bean.reportAll(explainOutside(bean));
    else bean.reportRest(explainOutside);
  }
  return brokers;
}
