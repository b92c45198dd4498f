import { adminServer } from '@lockstep/admin/server';

import { ProcessCluster, ReceiptClient } from '../harness/index.ts';
import type { FrameHeaders, ProcessNode } from '../harness/index.ts';

/** The hash of `guest`, which is the passcode of every user. */
const password = 'scrypt$ln=14,r=8,p=1$XY6Agtp5XC0LQsvdHliqmA$lDtxAcWqyePz6ecEWGny+dqdFIt+jsnRefV+wZvYRUk';

function allRights(host: string, group: string): object {
  return { host, match: '>', read: [group], write: [group], admin: [group] };
}

/** `ann` administers `shop`, `bob` administers `lab`, `dee` the default host, and `root` the broker. */
export const hostSettings: Readonly<Record<'users' | 'virtualHosts' | 'permissions', readonly object[]>> = {
  users: [
    { name: 'root', password, groups: ['ops'], link: true },
    { name: 'ann', password, groups: ['shop'], link: true },
    { name: 'bob', password, groups: ['lab'], link: true },
    { name: 'dee', password, groups: ['default'] },
  ],
  virtualHosts: [
    { name: 'shop', groups: ['shop'] },
    { name: 'lab', groups: ['lab'] },
  ],
  permissions: [
    allRights('shop', 'shop'),
    allRights('lab', 'lab'),
    allRights('/', 'default'),
    { match: '>', admin: ['ops'] },
  ],
};

export interface Answer {
  readonly status: number;
  readonly text: string;
}

/** From a stream of events, this function reads until the figures and the alarms have come. */
export async function ask(
  node: ProcessNode,
  user: string,
  method: string,
  path: string,
  body?: object,
): Promise<Answer> {
  const response = await fetch(`http://127.0.0.1:${node.adminPort}${path}`, {
    method,
    redirect: 'manual',
    headers: { authorization: `Basic ${btoa(`${user}:guest`)}`, 'content-type': 'application/json' },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  if (response.headers.get('content-type') !== 'text/event-stream')
    return { status: response.status, text: await response.text() };
  let text = '';
  for await (const chunk of response.body!) {
    text += Buffer.from(chunk as Uint8Array).toString();
    if (text.includes('event: figures') && text.includes('event: alarms')) break;
  }
  return { status: response.status, text };
}

export async function get<Value>(node: ProcessNode, user: string, path: string): Promise<Value> {
  return JSON.parse((await ask(node, user, 'GET', path)).text) as Value;
}

type Route = readonly [method: string, path: string];

/** The routes of the OpenAPI document, and those of RabbitMQ's API, which only the server knows. */
export async function listRoutes(node: ProcessNode): Promise<readonly Route[]> {
  const { paths } = await get<{ paths: Record<string, object> }>(node, 'ann', '/api/openapi.json');
  const routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method): Route => [method.toUpperCase(), path.replaceAll(/\{(\w+)\}/g, ':$1')]),
  );
  const limits = { connectionsMax: () => 0, certificatesEndingWithin: () => [] };
  const server = adminServer({ subject: () => null, page: new Map(), limits });
  server.addHook('onRoute', ({ method, url }) => {
    if (method !== 'HEAD' && !routes.some((one) => one[0] === method && one[1] === url))
      routes.push([String(method), url]);
  });
  await server.ready();
  await server.close();
  return routes;
}

/** Starts a broker with `hostSettings` and `more` as its settings, in force on all nodes. */
export async function startWithHosts(
  nodes: number,
  more: object = {},
  flags: readonly string[] = [],
  moreConfig: string = '',
): Promise<ProcessCluster> {
  const config = `users: ${JSON.stringify(hostSettings.users.slice(0, 1))}\nduplicates: { ids: 3 }\nsecrets: { guest: guest }\n${moreConfig}`;
  const cluster = await ProcessCluster.start({ nodes, config, flags, login: 'root:guest' });
  const master = await cluster.settled();
  const document = { ...hostSettings, ...more };
  const { status, text } = await ask(master, 'root', 'POST', '/api/v1/settings', { document });
  if (status !== 200) {
    await cluster.stop();
    throw new Error(text);
  }
  return cluster;
}

/** Connects as a user of `hostSettings` to a virtual host, like `ReceiptClient.open`. */
export async function connectToHost(
  node: ProcessNode,
  login: string,
  host: string,
  headers: FrameHeaders = {},
): Promise<ReceiptClient> {
  const client = await ReceiptClient.open(node.stompPort, { host, login, passcode: 'guest', ...headers });
  client.raw.socket.unref();
  return client;
}
