import { readBeans } from '../activemq/beans.ts';
import type { Bean } from '../activemq/beans.ts';
import { allowDefaultBodies, keepXaRecovery, newBroker, toId } from '../converted-broker.ts';
import type { ConvertedBroker } from '../converted-broker.ts';
import { isPlaceholder, refuse } from '../input-files.ts';
import type { InputFile, InputFiles } from '../input-files.ts';
import { listDifferences } from '../report.ts';
import type { Report, Verdict } from '../report.ts';
import { convertAcceptors } from './acceptors.ts';
import { convertArtemisAccess } from './access.ts';
import { convertAddressSettings } from './address-settings.ts';
import { Addresses } from './addresses.ts';
import { applyProperties } from './apply-properties.ts';
import { findBrokerProperties } from './property-files.ts';

const DIFFERENCES = [
  'A name without a prefix is a queue, unless the frame has `destination-type` or `subscription-type` `MULTICAST`. At Artemis, it is a topic unless the address or its settings say anycast. Let the clients of topics write /topic/NAME.',
  'A queue and a topic of the same name are separate destinations.',
  'A NACK returns the message to its queue. Artemis discards it, as `requeue:false` and `action:discard` do here.',
  'An acceptor also speaks WebSocket. Here that needs a listener `ws` or `wss` with a port of its own.',
  'A topic subscriber that is far behind is disconnected when `limits.topicSpoolBytes` is used up. At Artemis, its queue grows.',
  'A second connection with the same `client-id` gets an ERROR.',
  'Users with `admin` for any destination can log in at the admin port, and see the members, links and totals of the broker there.',
];

/** Verdicts on what is not converted. The first one that matches `ELEMENT/ELEMENT@ATTRIBUTE` applies. */
const EXPLANATIONS: readonly (readonly [RegExp, ...Verdict])[] = [
  [/\/include/, 'todo', 'Convert again with this file, or copy its elements here.'],
  [/@system-property-prefix$/, 'converted', 'It selects the options of artemis.profile.'],
  [
    /\/(?:ha-policy|cluster-connections|\w+-groups)|@cluster-/,
    'todo',
    'For fail-over, run three nodes: see docs/start/production-cluster.md.',
  ],
  [
    /\/(?:bridges|federations|broker-connections|connectors)/,
    'todo',
    'Add an entry to `links` for each other broker: see docs/operate/networks.md.',
  ],
  [
    /\/diverts/,
    'todo',
    'There are no diverts. A queue collects topics with `topics` and `selector` in `destinations`.',
  ],
  [
    /plugin|interceptor/,
    'todo',
    'Lockstep runs no plugins. Check what this one does, and whether it restricts access.',
  ],
  [/@default-\w+-routing-type$/, 'todo', 'A name without a prefix is a queue, unless the frame says `MULTICAST`.'],
  [
    /\/addresses\/address(?:@name|\/\w+cast)?$|\/addresses$|-settings$/,
    'unneeded',
    'The first SEND or SUBSCRIBE creates a destination.',
  ],
  [/@security-enabled$/, 'converted', 'With `false`, the listeners have `anonymous: true`.'],
  [
    /@(?:max-disk-usage|min-disk-free)$/,
    'todo',
    'SENDs are refused when the disk is 90 % full. For another limit, set `journal.hardLimitBytes` to the bytes that the journal may use.',
  ],
  [
    /@auto-(?:delete-(?:queues|addresses)|\w+-jms-\w+)$/,
    'unneeded',
    'Queues that are empty and unused are always removed.',
  ],
  [/@page-limit-|@page-full-/, 'todo', 'To limit a queue, set `maxMessages` or `maxBytes` in `destinations`.'],
  [
    /[@/](?:journal-|persistence-enabled|critical-analyzer|global-max-|disk-scan|message-counter|jmx-|max-read-page|max-redelivery-records|security-invalidation)|page-|paging|-directory$|thread-pool/,
    'unneeded',
    "It tunes Artemis' own storage, memory and threads.",
  ],
  [/^\/broker\/web/, 'unneeded', '`admin: 127.0.0.1:8161` serves the console.'],
  [/^\/broker\/server/, 'converted', 'It names broker.xml.'],
];

function explain(bean: Bean, attribute: string | null): Verdict {
  if (attribute?.startsWith('page-limit-') === true && bean.number(attribute) === -1)
    return ['unneeded', 'It sets no limit.'];
  if (attribute === 'max-disk-usage' && bean.number(attribute) === 90)
    return ['converted', 'As there, SENDs are refused when the disk is 90 % full.'];
  let path = attribute === null ? '' : `@${attribute}`;
  for (let above: Bean | null = bean; above !== null && above.parent !== null; above = above.parent)
    path = `/${above.name}${path}`;
  const [, ...verdict] = EXPLANATIONS.find(([pattern]) => pattern.test(path)) ?? [];
  return verdict.length === 2
    ? verdict
    : ['todo', 'Lockstep has no such setting. Check whether your clients rely on it.'];
}

function isBootstrap({ text }: InputFile): boolean {
  return /<(?:[\w-]+:)?(?:jaas-security\s|server\s[^>]*configuration\s*=)/.test(text);
}

/** Whether the XML file is Artemis' `broker.xml` or `bootstrap.xml`, and not a part that these include. */
export function isArtemisFile(file: InputFile): boolean {
  const isWhole = /<(?:[\w-]+:)?(?:configuration|core)[\s>]/.test(file.text);
  return isBootstrap(file) || (isWhole && /["']urn:activemq(?::core)?["']/.test(file.text));
}

/**
 * Converts `broker.xml` and `bootstrap.xml`. If only one is given, the other one may lie next to it. `properties`: the given
 * files with broker properties. @throws CommandError
 */
export function convertArtemis(
  given: readonly InputFile[],
  properties: readonly InputFile[],
  files: InputFiles,
  report: Report,
): ConvertedBroker {
  const [[named, other], [starter, another]] = [given.filter((file) => !isBootstrap(file)), given.filter(isBootstrap)];
  if ((other ?? another) !== undefined)
    refuse(given.map(({ path }) => path).join(', '), 'the files belong to different brokers: convert one at a time');
  const context = { report, placeholders: new Map<string, string>() };
  const start = starter ?? files.find('bootstrap.xml', named!);
  // The top element of bootstrap.xml is `<broker>`.
  const [bootstrap = null] = start === undefined ? [] : readBeans(start, context).find('broker');
  const xml = named ?? files.find(bootstrap?.find('server')[0]?.get('configuration') ?? 'broker.xml', starter!);
  if (xml === undefined) refuse(starter!.path, 'the file only starts Artemis: name its broker.xml, too');
  const root = readBeans(xml, { ...context, include: (reference) => files.find(reference, xml) });
  const [core] = root.find('core');
  if (core === undefined) refuse(xml.path, "the file has no <core> element: name Artemis' broker.xml");

  const sources = { xml, files, report };
  const prefix = core.get('system-property-prefix') ?? 'brokerconfig.';
  const isComplete = applyProperties(core, findBrokerProperties(properties, prefix, sources), report);

  const broker = newBroker();
  allowDefaultBodies(broker, Infinity, xml.name, report);
  const name = core.get('name') ?? '';
  if (/[a-z]/i.test(name) && name !== 'localhost' && !isPlaceholder(name)) broker.name = toId(name, broker.name);
  core.report(['converted', `\`broker: ${broker.name}\`.`], 'name');
  const uri = convertAcceptors(core, broker, report);
  const addresses = new Addresses(core);
  const creation = convertAddressSettings(core, addresses, broker);
  addresses.convert(broker);
  broker.access = convertArtemisAccess({ core, bootstrap, isComplete }, addresses, creation, sources);
  keepXaRecovery(broker, xml.name, report);
  if (addresses.fetchable.length > 0)
    broker.move = { name: 'old', peer: 'stomp', uri, duplex: true, drain: addresses.fetchable };
  report.add(xml.name, '', [
    'todo',
    'A link fetches only the queues that `drain` names: add those that clients have created. Its acceptor at Artemis needs `anycastPrefix=/queue/`. Try it with one queue first.',
  ]);
  report.add(xml.name, '', [
    'todo',
    'Artemis also takes settings, including permissions, from `artemis run --properties`, from options of Java, and from its console. Convert again with such files of properties, and add the other settings by hand.',
  ]);
  report.add(xml.name, '', listDifferences(DIFFERENCES));
  for (const bean of root.children) bean.reportRest(explain);
  for (const bean of bootstrap?.children ?? []) bean.reportRest(explain);
  return broker;
}
