// oxlint-disable-next-line import/no-nodejs-modules -- the admin server waits for turns of the real event loop, not for time
import { setImmediate as nextTurn } from 'node:timers/promises';

import { adminServer } from '@lockstep/admin/server';
import type { Simulation } from '@lockstep/testkit';

import type { LawNode } from './law-node.ts';
import { passcode } from './run.ts';
import type { RequestStep } from './run.ts';

const answerWaitMs = 20_000;

/** The node that gets the current request. */
let current: LawNode | null = null;

function partOfCurrent<Part extends object>(partOf: (node: LawNode) => Part): Part {
  return new Proxy({} as Part, {
    get: (_target, key) => {
      const part = current && partOf(current);
      const value: unknown = part?.[key as keyof Part];
      return typeof value === 'function' ? (value.bind(part) as unknown) : value;
    },
  });
}

/** Building the server costs as much as a whole run, so all nodes of the process share one. */
const server = adminServer({
  subject: () => current?.node ?? null,
  page: new Map(),
  policies: partOfCurrent(({ policies }) => policies),
  exchanges: (host) => current!.exchanges(host),
  gate: partOfCurrent(({ gate }) => gate),
  settings: { clock: partOfCurrent(({ process }) => process.clock), local: () => current!.file },
});

const routes: string[] = [];
server.addHook('onRoute', ({ method, url }) => {
  for (const one of [method].flat()) if (one !== 'HEAD') routes.push(`${one} ${url}`);
});
await server.ready();

/** The routes that work on a node, such as `GET /api/v1/queues/:name`. */
export const adminRoutes: readonly string[] = routes;

type Request = Pick<RequestStep, 'user' | 'route' | 'parameters' | 'query' | 'body'>;

export function urlOf({ route, parameters, query }: Request): string {
  const path = route
    .split(' ')[1]!
    .replace(/:(\w+)/g, (_all, name: string) => encodeURIComponent(parameters[name] ?? ''));
  return Object.keys(query).length === 0 ? path : `${path}?${new URLSearchParams(query).toString()}`;
}

/** Runs the simulation until the node has answered. Status 0: it has not done so in time. */
export async function askAdminPort(
  simulation: Simulation,
  node: LawNode,
  request: Request,
): Promise<{ readonly status: number; readonly answer: string }> {
  current = node;
  let outcome = { status: 0, answer: '' };
  void server
    .inject({
      method: request.route.split(' ')[0] as 'GET',
      url: urlOf(request),
      headers: { authorization: `Basic ${btoa(`${request.user}:${passcode}`)}` },
      ...(request.body && { payload: request.body }),
    })
    .then(({ statusCode, body }) => (outcome = { status: statusCode, answer: body }));
  // The server also waits for turns of the real event loop. They pass at fixed simulated times, so that runs repeat.
  for (let waitedMs = 0, ms = 2; outcome.status === 0 && waitedMs < answerWaitMs; waitedMs += ms, ms *= 1.5) {
    await nextTurn();
    await nextTurn();
    await simulation.runUntil(simulation.nowMs + ms);
  }
  return outcome;
}
