import { SimRandom } from '@lockstep/testkit';

import { Rights } from '../rights/reference.ts';
import { groupOf, operator, fuzzUsers } from '../run.ts';
import type { FrameStep, Run, Step } from '../run.ts';

const declarations: readonly FrameStep['headers'][] = [
  {},
  { exclusive: 'true' },
  { 'auto-delete': 'true' },
  { 'x-queue-type': 'stream' },
];

/**
 * Draws steps that ask `explain`. Its answers say most when queues have messages, consumers and dead letters, and few
 * drawn requests meet such queues. In every third run, a client therefore rejects a message of each name, and then each
 * user asks about all destinations of its host. All users may see the dead letter queue, and one user may read it. Then
 * all users may manage that queue, and each client of the host tries to move the dead letters to a queue that the
 * client has declared.
 */
export function drawQuestions({ seed, clients, settings }: Run, names: readonly string[]): readonly Step[] {
  if (seed % 3 !== 1) return [];
  const random = new SimRandom(`questions ${seed}`);
  const [client, { broker, node, headers, user: worker }] = random.pick(Object.entries(clients));
  const host = headers['host'] ?? '/';
  const rights = new Rights(settings[broker]!, worker);
  const frame = (command: FrameStep['command'], more: FrameStep['headers']): Step => {
    return { kind: 'frame', client, command, headers: more };
  };
  const rejections = names
    .map((name) => `/queue/${name}`)
    .filter((queue) => rights.may('read', host, queue) && rights.may('write', host, queue))
    .flatMap((destination) => [
      frame('SEND', { destination }),
      frame('SUBSCRIBE', { destination, id: destination, ack: 'client-individual' }),
      frame('NACK', { id: '{own ack 0}', requeue: 'false' }),
    ]);
  const queues = Array.from({ length: 5 }, (_, i) => `{queue ${i}}`);
  const subjects = [...queues, ...names.map((name) => `/topic/${name}`), '{seen message-id 0 0 1}'];
  const request = { kind: 'request', broker, node, route: 'GET /api/v1/explain', parameters: {} } as const;
  const place = host === '/' ? {} : { host };
  const questions = fuzzUsers.flatMap((user) =>
    subjects.map((subject) => ({ ...request, user, query: { ...place, subject } })),
  );
  const values = { read: [groupOf(worker)], write: ['*'], admin: [groupOf(operator)] };
  const body = { section: 'permissions', name: '/queue/ActiveMQ.DLQ', ...place, action: 'set', values };
  const grant = { ...request, user: operator, route: 'POST /api/v1/settings/entries', query: {}, body };
  const grantToAll = { ...grant, body: { ...body, values: { ...values, admin: ['*'] } } };
  const moves = Object.entries(clients).flatMap(([mover, other]): readonly Step[] => {
    if (other.broker !== broker || (other.headers['host'] ?? '/') !== host) return [];
    const to = `/queue/${random.pick(names)}.own`;
    const move = { route: 'POST /api/v1/queues/:name/move', parameters: { name: 'ActiveMQ.DLQ' }, body: { to } };
    return [
      {
        kind: 'frame',
        client: mover,
        command: 'SUBSCRIBE',
        headers: { destination: to, id: to, ...random.pick(declarations) },
      },
      { ...request, ...move, user: other.user, query: place },
    ];
  });
  // A broker without permissions gets no grants: its first permission would deny everything else to everybody.
  if (!settings[broker]!.permissions) return [...rejections, ...questions];
  return [grant, ...rejections, ...questions, grantToAll, ...moves];
}
