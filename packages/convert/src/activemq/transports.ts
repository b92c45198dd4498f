import { isIP } from 'node:net';
import { allQueues, allTopics, isNamedQueue } from '@lockstep/kernel';

import {
  addListener,
  allowBodies,
  freeName,
  hasTls,
  isForJms,
  mebibyte,
  servesJms,
  toId,
} from '../converted-broker.ts';
import type { ConvertedBroker, ConvertedListener } from '../converted-broker.ts';
import { isPlaceholder, lastPartOf } from '../input-files.ts';
import type { Verdict } from '../report.ts';
import type { Bean } from './beans.ts';
import { destinationsIn } from './destinations.ts';
import { splitList } from './logins.ts';

const USUAL_PORTS = { stomp: 61613, stomps: 61612, ws: 61614, wss: 61615, openwire: 61616, openwires: 61617 } as const;
const OPENWIRE_SCHEMES = /^(?:tcp|nio|ssl|nio\+ssl)$/i;
const LINKED_JMS =
  ' A link to ActiveMQ speaks STOMP, so messages of JMS clients lose their types on it: see docs/start/from-activemq.md#what-the-link-leaves-behind.';

interface Connector {
  readonly bean: Bean;
  /** Null if the connector is for another protocol. */
  readonly kind: ConvertedListener['kind'] | null;
  readonly isSecure: boolean;
  /** As ActiveMQ names them, such as `stomp`, `openwire` and `amqp`. */
  readonly protocols: readonly string[];
  /** `host` and `port` are undefined if the files do not tell them. */
  readonly host: string | undefined;
  readonly port: number | undefined;
  /** The options in the URI. Each key is the last part of the option's name, such as `maxFrameSize`. */
  readonly options: ReadonlyMap<string, string>;
}

/** The default `maxDataLength` of STOMP. */
export const defaultBodyBytes: number = 100 * mebibyte;

export function isHost(text: string): boolean {
  return isIP(text) !== 0 || /^[A-Za-z0-9](?:[A-Za-z0-9.-]{0,250}[A-Za-z0-9])?$/.test(text);
}

/** `listed`: the option `auto.protocols`, in which `default` is OpenWire. */
function protocolsOf(scheme: string, listed: string | undefined): readonly string[] {
  const [first = ''] = scheme.split('+');
  if (first !== 'auto') return [OPENWIRE_SCHEMES.test(scheme) ? 'openwire' : first];
  const names = splitList(listed?.toLowerCase() || 'openwire,stomp,amqp,mqtt');
  return names.map((name) => (name === 'default' ? 'openwire' : name));
}

function readConnector(bean: Bean): Connector {
  const uri = bean.get('uri') ?? '';
  const [, scheme = '', authority = '', query = ''] = /^([\w+]+):\/\/([^/?]*)[^?]*\??(.*)$/s.exec(uri) ?? [];
  const [, host = '', port = ''] = /^\[?(.*?)\]?(?::(\$\{.*|[^:\]]*))?$/s.exec(authority)!;
  const parts = scheme.toLowerCase().split('+');
  const isSecure = parts.some((part) => ['ssl', 'wss', 'https'].includes(part));
  const webSocket = parts[0] === 'ws' || parts[0] === 'wss' ? parts[0] : null;
  const pairs = query.split('&').map((option) => option.trim().split('='));
  const options = new Map(pairs.map(([name = '', value = '']) => [name.split('.').at(-1)!, value]));
  const protocols = protocolsOf(scheme.toLowerCase(), options.get('protocols'));
  const openWire = protocols.includes('openwire') ? (isSecure ? 'openwires' : 'openwire') : null;
  return {
    bean,
    kind: protocols.includes('stomp') ? (isSecure ? 'stomps' : 'stomp') : (webSocket ?? openWire),
    isSecure,
    protocols,
    host: host === 'localhost' ? '127.0.0.1' : isHost(host) ? host : undefined,
    port: /^\d{1,5}$/.test(port) && Number(port) < 65_536 ? Number(port) : undefined,
    options,
  };
}

function clientCertificatesOf({ options, isSecure }: Connector): ConvertedListener['clientCertificates'] {
  const isSet = (name: string): boolean => isSecure && (options.get(name) ?? 'false') !== 'false';
  return isSet('needClientAuth') ? 'required' : isSet('wantClientAuth') ? 'optional' : undefined;
}

function convertLimits(
  connectors: readonly Connector[],
  broker: ConvertedBroker,
): (connector: Connector) => readonly Verdict[] {
  const numberOf = ({ options }: Connector, name: string): number =>
    Number(/^\d{1,19}$/.exec(options.get(name) ?? '')?.[0] ?? 0);
  // OpenWire has no limit by default.
  const sizeOf = (connector: Connector): number =>
    numberOf(connector, 'maxFrameSize') ||
    (connector.protocols.includes('openwire') ? Infinity : numberOf(connector, 'maxDataLength'));
  const largest = Math.max(...connectors.map((one) => sizeOf(one) || (one.kind === null ? 0 : defaultBodyBytes)));
  const counts = connectors.map((connector) => numberOf(connector, 'maximumConnections'));
  const connections = Math.min(
    1_000_000,
    counts.reduce((sum, count) => sum + count, 0),
  );
  if (counts.length > 0 && !counts.includes(0)) broker.limits['connections'] = connections;
  return (connector) => {
    const verdicts: Verdict[] = [];
    if (sizeOf(connector) > 0) verdicts.push(allowBodies(broker, sizeOf(connector), largest));
    if (connector.options.has('maximumConnections')) {
      const limit = counts.includes(0)
        ? '`limits.connections` keeps its default'
        : `\`limits.connections: ${connections}\``;
      verdicts.push(['converted', `${limit}, for all listeners together.`]);
    }
    const others = [...connector.options.keys()].filter(
      (name) => !/^(?:|maxFrameSize|maxDataLength|maximumConnections|protocols|(?:need|want)ClientAuth)$/.test(name),
    );
    return others.length === 0 ? verdicts : [...verdicts, ['unneeded', `Lockstep has no option ${others.join(', ')}.`]];
  };
}

function convertConnector(connector: Connector, broker: ConvertedBroker): Verdict {
  const { kind, host, port, protocols } = connector;
  if (kind === null)
    return [
      'todo',
      'Lockstep speaks STOMP, and OpenWire over TCP and TLS. Clients of this connector need a STOMP library: see docs/clients/libraries.md.',
    ];
  const clientCertificates = clientCertificatesOf(connector);
  const [outcome, text] = addListener(broker, {
    kind,
    host: host ?? '127.0.0.1',
    port: port ?? USUAL_PORTS[kind],
    clientCertificates,
    detectOpenWire: (protocols.includes('stomp') && protocols.includes('openwire')) || undefined,
  });
  if (host === undefined || port === undefined)
    return ['todo', `${text} The files do not tell the address: correct it.`];
  if (connector.isSecure)
    return ['todo', `${text} It is a comment in lockstep.yaml until the certificate is converted.`];
  return [outcome, text];
}

function findLostProtocols({ kind, protocols }: Connector): readonly Verdict[] {
  const lost = protocols.filter((name) => name === 'amqp' || name === 'mqtt').map((name) => name.toUpperCase());
  if (kind === null || lost.length === 0) return [];
  return [
    ['todo', `Clients that speak ${lost.join(' or ')} here need a STOMP library: see docs/clients/libraries.md.`],
  ];
}

function convertKeyStores(source: Bean, broker: ConvertedBroker): void {
  const secure = broker.listeners.filter(hasTls);
  const checksClients = secure.some(({ clientCertificates }) => clientCertificates !== undefined);
  if (secure.length > 0)
    broker.laterTls = { cert: 'node.crt', key: 'node.key', ca: checksClients ? 'ca.crt' : undefined };
  const contexts = source.find('sslContext').filter(({ attributes }) => attributes.size > 0);
  if (secure.length + contexts.length === 0) return;
  const fileOf = (attribute: string): string =>
    lastPartOf(contexts[0]?.get(attribute) ?? attribute.toUpperCase()).replace(/[^\w.-]/g, '_');
  const lines = [
    `Lockstep reads PEM files. Write them next to lockstep.yaml, and ${secure.length > 0 ? 'enable' : 'add'} \`tls\` and its listeners there:`,
    '```',
    `keytool -importkeystore -srckeystore ${fileOf('keyStore')} -destkeystore node.p12 -deststoretype PKCS12`,
    'openssl pkcs12 -in node.p12 -nokeys -out node.crt',
    'openssl pkcs12 -in node.p12 -nocerts -nodes -out node.key',
    ...(checksClients || contexts[0]?.attributes.has('trustStore') === true
      ? [`keytool -list -rfc -keystore ${fileOf('trustStore')} | sed -n '/-BEGIN/,/-END/p' > ca.crt`]
      : []),
    '```',
    "Clients check that a certificate names the host in their address. Unless it names each node's host, create new ones: see docs/start/production-cluster.md.",
    ...(checksClients
      ? ['A certificate whose common name is the name of a user logs in as this user, without a passcode.']
      : []),
    ...(contexts[0]?.attributes.has('crlPath') === true
      ? ['Lockstep reads no revocation list: remove the users of revoked certificates.']
      : []),
  ];
  const verdict: Verdict = ['todo', lines.join('\n')];
  if (contexts.length === 0) source.find('transportConnectors')[0]?.report(verdict);
  for (const context of contexts) context.report(verdict);
}

/** Converts the transport connectors. Returns the URI of the old broker's STOMP connector, at an example host. */
export function convertTransports(source: Bean, broker: ConvertedBroker): string {
  const connectors = source.find('transportConnector').map(readConnector);
  const limitsOf = convertLimits(connectors, broker);
  for (const connector of connectors) {
    const verdicts = [convertConnector(connector, broker), ...findLostProtocols(connector), ...limitsOf(connector)];
    const outcome = verdicts.some(([one]) => one === 'todo') ? 'todo' : verdicts[0]![0];
    connector.bean.report([outcome, verdicts.map(([, text]) => text).join(' ')], 'name', 'uri');
  }
  convertKeyStores(source, broker);
  // An old broker without authentication plugins, whose connectors all require a client certificate, is protected by
  // the certificates alone. The new broker must then require logins, or a listener without TLS would admit everybody.
  if (
    connectors.length > 0 &&
    broker.access === null &&
    connectors.every((one) => clientCertificatesOf(one) === 'required')
  ) {
    broker.access = {
      users: [],
      permissions: [allQueues, allTopics].map((match) => ({ match, read: ['*'], write: ['*'] })),
      anonymous: false,
    };
    connectors[0]!.bean.report(
      [
        'todo',
        'Only clients with a certificate are admitted. Add a user without a password for the common name of each one.',
      ],
      'uri',
    );
  }
  const forStomp = broker.listeners.filter((listener) => !isForJms(listener));
  const old = forStomp.find(({ kind }) => kind === 'stomp') ?? forStomp[0];
  const scheme = old === undefined || old.kind === 'stomp' ? 'tcp' : old.kind === 'stomps' ? 'ssl' : old.kind;
  return `${scheme}://activemq.example:${old?.port || USUAL_PORTS.stomp}`;
}

/** Converts network connectors to links that the operator enables. */
export function convertNetwork(source: Bean, broker: ConvertedBroker): void {
  for (const bean of source.find(/^(?:network|discoveryNetwork|ldapNetwork|multicastNetwork)Connector$/)) {
    const uri = bean.get('uri') ?? '';
    const peers = [...uri.matchAll(/\b(tcp|nio|ssl|nio\+ssl):\/\/(\[[^\]]+\]|[^:,)?/]+)/g)].filter(([, , host]) =>
      isHost(host!.replace(/^\[|\]$/g, '')),
    );
    const uris = [
      ...new Set(
        peers.map(([, scheme, host]) =>
          scheme!.endsWith('ssl') ? `ssl://${host}:${USUAL_PORTS.stomps}` : `tcp://${host}:${USUAL_PORTS.stomp}`,
        ),
      ),
    ];
    if (uris.length === 0) {
      bean.reportAll([
        'todo',
        'The files do not name the other brokers, and Lockstep does not discover them. Add an entry to `links` for each one: see docs/operate/networks.md.',
      ]);
      continue;
    }
    const listed = (name: string): readonly string[] => bean.find(name).flatMap(destinationsIn);
    const orNone = (list: readonly string[]): readonly string[] | undefined => (list.length > 0 ? list : undefined);
    const [dynamic, fixed] = [listed('dynamicallyIncludedDestinations'), listed('staticallyIncludedDestinations')];
    const login = bean.get('remoteUserName') ?? bean.get('userName');
    const keys = {
      duplex: bean.flag('duplex') === true || undefined,
      include:
        bean.flag('staticBridge') === true ? orNone(fixed) : dynamic.length > 0 ? [...dynamic, ...fixed] : undefined,
      exclude: orNone(listed('excludedDestinations')),
      static: orNone(fixed.filter(isNamedQueue)),
      networkTTL: Math.max(0, bean.number('networkTTL') ?? 1) || undefined,
      prefetch: Math.max(0, bean.number('prefetchSize') ?? 0) || undefined,
      login: login === undefined || isPlaceholder(login) ? undefined : login,
    };
    // A `static:` URI connects to each of its brokers, so each gets a link. `masterslave:` and `failover:` connect to
    // one broker at a time, so they become one link.
    const targets = /masterslave:|failover:/.test(uri) && uris.length > 1 ? [`failover:(${uris.join(',')})`] : uris;
    const names = targets.map((target) => {
      const name = freeName(
        toId(bean.get('name') ?? '', 'network'),
        (one) => one === 'old' || broker.laterLinks.some((link) => link.name === one),
      );
      broker.laterLinks.push({ name, peer: 'activemq', uri: target, ...keys });
      return name;
    });
    bean.reportAll([
      'todo',
      `A link in broker.yaml, as a comment: ${names.join(', ')}. Enable it when the old broker is stopped, or messages take both ways. Check the port, which must be that of a STOMP connector. If the other broker is Lockstep by then, remove \`peer\`. Options without a key there are not needed.${servesJms(broker) ? LINKED_JMS : ''}`,
    ]);
  }
}
