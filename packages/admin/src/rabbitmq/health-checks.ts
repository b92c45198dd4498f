import type { FastifyRequest } from 'fastify';
import type { Alarm } from '@lockstep/node';

import { pathParameter, refuseCall } from './requests.ts';
import type { ProcessLimits } from './requests.ts';

/** Returns the reason of the failure, or null if the check passes. */
type HealthCheck = (request: FastifyRequest) => string | null | Promise<string | null>;

const dayMs = 86_400_000;
const daysByUnit = new Map(Object.entries({ days: 1, weeks: 7, months: 30, years: 365 }));

/** RabbitMQ's names for each kind of listener. */
export const protocolNames = {
  stomp: ['stomp'],
  stomps: ['stomp/ssl', 'stomp+ssl', 'stomp+tls', 'stomps'],
  ws: ['http/web-stomp', 'web-stomp', 'web_stomp'],
  wss: ['https/web-stomp', 'web-stomp/ssl', 'web-stomp+tls'],
  // RabbitMQ has no OpenWire. These names follow its pattern.
  openwire: ['openwire'],
  openwires: ['openwire/ssl', 'openwire+tls'],
} as const;

/** Returns the checks by their path below `/api/`. */
export function healthChecks(limits: ProcessLimits | undefined): Readonly<Record<string, HealthCheck>> {
  return {
    'aliveness-test/:vhost': checkReadiness,
    'healthchecks/node': checkReadiness,
    'health/checks/virtual-hosts': checkReadiness,
    'health/checks/is-in-service': checkReadiness,
    'health/checks/ready-to-serve-clients': (request) => checkReadiness(request) ?? checkConnections(request, limits),
    'health/checks/alarms': async ({ node }) => checkAlarms((await node.services.alarms.list()).items),
    'health/checks/local-alarms': ({ node }) => checkAlarms(node.services.alarms.local),
    'health/checks/port-listener/:port': checkPort,
    'health/checks/protocol-listener/:protocols': checkProtocols,
    'health/checks/node-is-quorum-critical': checkQuorum,
    ...(limits && {
      'health/checks/below-node-connection-limit': (request) => checkConnections(request, limits),
      'health/checks/certificate-expiration/:within/:unit': (request) => checkCertificates(request, limits),
    }),
  };
}

function failure(problem: string, subjects: readonly string[]): string | null {
  return subjects.length === 0 ? null : `${problem}: ${[...new Set(subjects)].join(', ')}`;
}

function checkReadiness({ node }: FastifyRequest): string | null {
  const { ready, reason } = node.readiness();
  return ready ? null : reason;
}

function checkConnections({ node }: FastifyRequest, limits: ProcessLimits | undefined): string | null {
  const max = limits?.connectionsMax() ?? Infinity;
  return node.status().connections < max ? null : `this node has reached its limit of ${max} connections`;
}

function checkAlarms(alarms: readonly Alarm[]): string | null {
  const critical = alarms.filter(({ severity }) => severity === 'critical');
  const subjects = critical.map(({ code, node }) => `${code} at node ${node}`);
  return failure('critical alarms', subjects);
}

function checkPort(request: FastifyRequest): string | null {
  const port = pathParameter(request, 'port');
  if (!/^\d{1,5}$/.test(port)) refuseCall(400, 'the port must be a number');
  const { listeners, peerAddress } = request.node;
  const ports = [...listeners.map(({ bound }) => bound.port), peerAddress?.port, request.socket.localPort];
  return ports.includes(Number(port)) ? null : `this node does not listen on port ${port}`;
}

function checkProtocols(request: FastifyRequest): string | null {
  const { listeners, peerAddress } = request.node;
  const active = new Set<string>(listeners.flatMap(({ kind }) => protocolNames[kind]));
  active.add('encrypted' in request.socket ? 'https' : 'http');
  if (peerAddress !== null) active.add('clustering');
  const wanted = pathParameter(request, 'protocols').toLowerCase().split(',');
  const missing = wanted.filter((name) => !active.has(name));
  return failure('this node has no listener for', missing);
}

/** Fails if the broker would have no majority without this node. As in RabbitMQ, a single node passes. */
async function checkQuorum({ node }: FastifyRequest): Promise<string | null> {
  const self = node.status().node;
  const voters = (await node.members()).members.filter(({ part }) => !['learner', 'joining', 'standby'].includes(part));
  if (voters.length === 1 || !voters.some(({ id }) => id === self)) return null;
  // A voter that has lost its data has the role of a learner until it has caught up.
  const others = voters.filter(
    ({ id, alive, paused, role }) => id !== self && alive === true && !paused && role !== 'learner',
  ).length;
  if (others > voters.length / 2) return null;
  return `without this node, only ${others} of ${voters.length} members could vote, which is not a majority`;
}

function checkCertificates(request: FastifyRequest, limits: ProcessLimits): string | null {
  const [within, unit] = [pathParameter(request, 'within'), pathParameter(request, 'unit')];
  const days = daysByUnit.get(unit);
  if (days === undefined || !/^\d{1,5}$/.test(within)) {
    refuseCall(400, 'the period must be a number and one of days, weeks, months and years, such as 4/weeks');
  }
  const keys = limits.certificatesEndingWithin(Number(within) * days * dayMs);
  return failure(`certificates that expire within ${within} ${unit}`, keys);
}
