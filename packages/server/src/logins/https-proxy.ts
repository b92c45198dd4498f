import { request as requestHttp } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { request as requestHttps } from 'node:https';
import { BlockList, isIP } from 'node:net';
import { unescape } from 'node:querystring';
import type { Duplex } from 'node:stream';

import type { HostLookups } from '@lockstep/client/connection';
import { hostOfUrl } from '@lockstep/config';
import type { Texts } from '@lockstep/config';
import { isLoopback } from '@lockstep/kernel';

import { connectionOptions, describeFailure } from './exchange.ts';
import type { KeepSocket } from './exchange.ts';

/**
 * Returns the proxy for the URL by `https_proxy` and `no_proxy`; null: connect directly. A loopback address is always
 * reached directly, because the proxy would connect to its own machine.
 * @throws Error if the variable is invalid
 */
export function findProxy(url: URL, environment: Texts): URL | null {
  const read = (name: string): string => (environment[name] || environment[name.toUpperCase()] || '').trim();
  const text = read('https_proxy');
  if (text === '' || url.protocol !== 'https:' || isLoopback(hostOfUrl(url))) return null;
  const exceptions = read('no_proxy')
    .toLowerCase()
    .split(/[\s,]+/);
  if (exceptions.some((exception) => isExcepted(url, exception))) return null;
  const address = text.includes('://') ? text : `http://${text}`;
  // The error does not quote the value, which can contain a password.
  if (!/^https?:/i.test(address) || !URL.canParse(address))
    throw new Error('the variable https_proxy must be http://[USER:PASSWORD@]HOST:PORT, or the same with https://');
  return new URL(address);
}

/** An entry of `no_proxy` is `*`, a range of addresses, or an address or a domain with an optional port. */
function isExcepted(url: URL, exception: string): boolean {
  const host = hostOfUrl(url);
  const [, named = exception, port] = /^(\[.*\]|[^:]*)(?::(\d+))?$/.exec(exception) ?? [];
  if (port !== undefined && port !== portOf(url)) return false;
  if (named === '*') return true;
  if (isIP(host) === 0) return named !== '' && `.${host}`.endsWith(`.${named.replace(/^\*?\./, '')}`);
  const [, address = '', bits] = /^\[?([^\]/]*)\]?(?:\/(\d+))?$/.exec(named) ?? [];
  const [family, bitsMax] = isIP(host) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  if (isIP(address) !== isIP(host) || Number(bits) > bitsMax) return false;
  const range = new BlockList();
  range.addSubnet(address, Number(bits ?? bitsMax), family);
  return range.check(host, family);
}

function portOf({ port, protocol }: URL): string {
  return port || (protocol === 'https:' ? '443' : '80');
}

/** Opens a tunnel to the server of the URL (RFC 9110 §9.3.6). The proxy looks up its name. */
export async function openTunnel(
  proxy: URL,
  url: URL,
  settings: Parameters<typeof connectionOptions>[1],
  lookups: HostLookups,
  keep: KeepSocket,
): Promise<Duplex> {
  const path = `${url.hostname}:${portOf(url)}`;
  const login = Buffer.from(unescape(`${proxy.username}:${proxy.password}`)).toString('base64');
  const headers = { host: path, ...(proxy.username === '' ? {} : { 'proxy-authorization': `Basic ${login}` }) };
  try {
    const connection = await connectionOptions(proxy, settings, lookups);
    const options = { ...connection, port: portOf(proxy), method: 'CONNECT', path, headers, agent: false };
    const { statusCode = 0, socket } = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = keep((proxy.protocol === 'https:' ? requestHttps : requestHttp)(options));
      request.on('error', reject).end();
      request.on('connect', (response, tunnel) => {
        keep(tunnel).on('error', reject);
        resolve(response);
      });
    });
    if (statusCode >= 200 && statusCode < 300) return socket;
    throw new Error(`it answers with status ${statusCode}`);
  } catch (error) {
    const remedy = 'check the variables https_proxy and no_proxy';
    throw new Error(`the proxy ${proxy.host} does not connect to ${path} (${describeFailure(error)}): ${remedy}`, {
      cause: error,
    });
  }
}
