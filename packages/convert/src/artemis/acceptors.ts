import { queueNamed, topicNamed } from '@lockstep/kernel';

import type { Bean } from '../activemq/beans.ts';
import { isHost } from '../activemq/transports.ts';
import { addListener, hasTls } from '../converted-broker.ts';
import type { ConvertedBroker } from '../converted-broker.ts';
import { HIDDEN, SECRET_NAME } from '../report.ts';
import type { Report, Verdict } from '../report.ts';

const stompPort = 61_613;
const TUNING =
  /^(?:protocols|tcp\w+|use(?:Epoll|KQueue)|amqp\w+|supportAdvisory|suppressInternal\w+|\w+Prefix|sslEnabled|\w+ClientAuth|\w+Store\w+|directDeliver|\w+Threads|batchDelay)$/;

const URI = /^(\w+):\/\/\[?([^?]*?)\]?(?::([^:?\]]*))?(?:\?(.*))?$/s;

/**
 * `readBeans` turns each acceptor into an attribute of the bean `acceptors`. The attribute's name is this prefix and
 * the acceptor's name, and its value is the acceptor's URI.
 */
export const ACCEPTOR = 'acceptor ';

export function withAcceptorParameter(uri: string, name: string, value: string): string {
  const [, scheme = 'tcp', host = '', port = '', query = ''] = URI.exec(uri) ?? [];
  const [newHost, newPort] = [name === 'host' ? value : host, name === 'port' ? value : port];
  const options = query.split(/[;&]/).filter((option) => option !== '' && !option.trim().startsWith(`${name}=`));
  // A secret value is hidden before it enters the URI. The report hides passwords in URIs itself, but would show the
  // part of a password that follows a separator such as `;`.
  if (name !== 'host' && name !== 'port') options.push(`${name}=${SECRET_NAME.test(name) ? HIDDEN : value}`);
  return `${scheme}://${newHost.includes(':') ? `[${newHost}]` : newHost}:${newPort}?${options.join(';')}`;
}

function convertAcceptor(uri: string, broker: ConvertedBroker): readonly Verdict[] {
  const [, scheme, written = '', port = '', query = ''] = URI.exec(uri) ?? [];
  if (scheme === 'vm') return [['unneeded', 'It serves only code in the same process.']];
  const options = new Map(query.split(/[;&]/).map((option) => option.trim().split('=') as [string, string]));
  const protocols = options.get('protocols')?.toUpperCase().split(',');
  const others =
    'Lockstep speaks only STOMP. Other clients of this acceptor need a STOMP library: see docs/clients/libraries.md.';
  if (protocols?.includes('STOMP') === false) return [['todo', others]];
  const isSecure = options.get('sslEnabled') === 'true';
  const asked =
    options.get('needClientAuth') === 'true'
      ? 'required'
      : options.get('wantClientAuth') === 'true'
        ? 'optional'
        : undefined;
  const host = written === 'localhost' ? '127.0.0.1' : written;
  const isKnown = isHost(host) && /^\d{1,5}$/.test(port) && Number(port) < 65_536;
  const address = isKnown ? { host, port: Number(port) } : { host: '127.0.0.1', port: stompPort };
  const kind = isSecure ? 'stomps' : 'stomp';
  const verdicts = [addListener(broker, { kind, ...address, clientCertificates: isSecure ? asked : undefined })];
  const todo = (text: string): void => void verdicts.push(['todo', text]);
  if (!isKnown) todo('The files do not tell the address: correct it.');
  if (protocols?.length !== 1) todo(others);
  if (isSecure)
    todo(
      'It is a comment in lockstep.yaml until you have written its key store as PEM files, with `keytool -importkeystore` and `openssl pkcs12`.',
    );
  if (options.get('anycastPrefix') !== queueNamed('') || options.get('multicastPrefix') !== topicNamed('')) {
    todo(
      'Here /queue/NAME and /topic/NAME are the address NAME, and get its settings and permissions. Other prefixes are part of the name.',
    );
  }
  const unknown = [...options.keys()].filter((name) => name !== '' && !TUNING.test(name));
  if (unknown.length > 0)
    todo(`A listener has no option ${unknown.join(', ')}. Check whether your clients rely on it.`);
  return verdicts;
}

/** Converts the acceptors. Returns the URI of the old broker's STOMP acceptor, at an example host. */
export function convertAcceptors(core: Bean, broker: ConvertedBroker, report: Report): string {
  for (const list of core.find('acceptors')) {
    const names = [...list.attributes.keys()].filter((name) => name.startsWith(ACCEPTOR));
    // If several acceptors have the same name, `readBeans` has joined their URIs with commas.
    for (const uri of names.flatMap((name) => list.get(name)!.split(/,(?=\w+:\/\/)/))) {
      const verdicts = convertAcceptor(uri, broker);
      const outcome = verdicts.some(([one]) => one === 'todo') ? 'todo' : verdicts[0]![0];
      report.add(list.place, `acceptor ${uri}`, [outcome, verdicts.map(([, text]) => text).join(' ')]);
    }
    for (const name of names) list.attributes.delete(name);
    list.report(['converted', '`listeners`.']);
  }
  const secure = broker.listeners.filter(hasTls);
  const checksClients = secure.some(({ clientCertificates }) => clientCertificates !== undefined);
  if (secure.length > 0)
    broker.laterTls = { cert: 'node.crt', key: 'node.key', ca: checksClients ? 'ca.crt' : undefined };
  const old = broker.listeners.find(({ kind }) => kind === 'stomp') ?? secure[0];
  return `${old?.kind === 'stomps' ? 'ssl' : 'tcp'}://artemis.example:${old?.port || stompPort}`;
}
