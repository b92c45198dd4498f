/** Compares `/api/openapi.json` with the routes and answers of real nodes. */
import t from 'tap';
import { z } from 'zod';

import { freePorts } from '../harness/free-ports.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';

/** Nothing listens there. */
const [farPort] = await freePorts(1);

type Json = Readonly<Record<string, unknown>>;
type Content = Readonly<Record<string, { readonly schema: Json }>>;

interface Description {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Json };
}

interface Operation {
  readonly summary?: string;
  readonly responses: Readonly<Record<string, { readonly content: Content }>>;
}

/** The requests in their order. Operations with several kinds of answers appear more than once. */
const sampleRequests: readonly (readonly [operation: string, path?: string | undefined, body?: object])[] = [
  ['GET /healthz'],
  ['GET /readyz'],
  ['GET /metrics'],
  ['GET /api/openapi.json'],
  ['GET /api/docs'],
  ['GET /api/v1/session'],
  ['GET /api/v1/session/actions', '/api/v1/session/actions?destination=orders'],
  ['POST /api/v1/session', undefined, { login: 'ann', passcode: 'secret', bearer: true }],
  ['POST /api/v1/session', undefined, { login: 'ann', passcode: 'wrong' }],
  ['GET /api/v1/status'],
  ['GET /api/v1/members'],
  ['GET /api/v1/queues'],
  ['GET /api/v1/queues', '/api/v1/queues?sort=-depth&limit=2'],
  ['GET /api/v1/queues', '/api/v1/queues?colour=red'],
  ['GET /api/v1/queues/{name}', '/api/v1/queues/orders'],
  ['GET /api/v1/queues/{name}', '/api/v1/queues/unheard'],
  ['GET /api/v1/queues/{name}/messages', '/api/v1/queues/orders/messages'],
  ['GET /api/v1/queues/{name}/messages', '/api/v1/queues/bytes/messages'],
  ['GET /api/v1/queues/{name}/contents', '/api/v1/queues/orders/contents'],
  ['GET /api/v1/topics'],
  ['GET /api/v1/topic-drops'],
  ['GET /api/v1/subscriptions'],
  ['GET /api/v1/connections'],
  ['GET /api/v1/connections', '/api/v1/connections?limit=1'],
  ['GET /api/v1/clocks'],
  ['GET /api/v1/hosts'],
  ['GET /api/v1/hosts/queues'],
  ['GET /api/v1/hosts/queues', '/api/v1/hosts/queues?sort=-bytes'],
  ['GET /api/v1/hosts/connections'],
  ['GET /api/v1/exchanges'],
  ['GET /api/v1/jobs'],
  ['GET /api/v1/xa'],
  ['GET /api/v1/users'],
  ['POST /api/v1/users/test', undefined, { name: 'ann', passcode: 'secret' }],
  ['POST /api/v1/users/test', undefined, { name: 'ann', passcode: 'wrong' }],
  ['GET /api/v1/links'],
  ['GET /api/v1/backlogs'],
  ['GET /api/v1/alarms'],
  ['GET /api/v1/events'],
  ['GET /api/v1/history'],
  ['GET /api/v1/queues/{name}/history', '/api/v1/queues/orders/history'],
  ['GET /api/v1/backup'],
  ['GET /api/v1/diagnosis'],
  ['GET /api/v1/profile', '/api/v1/profile?seconds=1'],
  ['GET /api/v1/policy', '/api/v1/policy?destination=orders'],
  ['GET /api/v1/explain', '/api/v1/explain?subject=orders'],
  ['GET /api/v1/backup'],
  ['GET /api/v1/diagnosis'],
  ['GET /api/v1/profile', '/api/v1/profile?seconds=1'],
  ['GET /api/v1/profile', '/api/v1/profile?seconds=900'],
  ['POST /api/v1/queues/{name}/messages', '/api/v1/queues/idle/messages', { body: 'x' }],
  ['POST /api/v1/queues/{name}/messages', '/api/v1/queues/idle/messages', { body: 7 }],
  ['POST /api/v1/topics/{name}/messages', '/api/v1/topics/news/messages', {}],
  ['POST /api/v1/queues/{name}/pause', '/api/v1/queues/idle/pause'],
  ['POST /api/v1/queues/{name}/resume', '/api/v1/queues/idle/resume'],
  ['POST /api/v1/queues/{name}/move', '/api/v1/queues/idle/move', { to: 'other' }],
  ['POST /api/v1/queues/{name}/retry', '/api/v1/queues/idle/retry'],
  ['POST /api/v1/retry'],
  ['POST /api/v1/queues/{name}/messages/{id}/retry', '/api/v1/queues/other/messages/1/retry'],
  ['DELETE /api/v1/queues/{name}/messages/{id}', '/api/v1/queues/other/messages/1'],
  ['DELETE /api/v1/queues/{name}/messages', '/api/v1/queues/other/messages'],
  ['DELETE /api/v1/queues/{name}', '/api/v1/queues/other'],
  ['DELETE /api/v1/queues/{name}', '/api/v1/queues/orders'],
  ['POST /api/v1/links/{name}/pause', '/api/v1/links/far/pause'],
  ['POST /api/v1/links/{name}/resume', '/api/v1/links/far/resume'],
  ['POST /api/v1/links/{name}/release', '/api/v1/links/far/release'],
  ['POST /api/v1/backlogs/{broker}/hand-over', '/api/v1/backlogs/lost/hand-over'],
  ['DELETE /api/v1/backlogs/{broker}', '/api/v1/backlogs/lost'],
  ['DELETE /api/v1/backlogs/{broker}/oversized', '/api/v1/backlogs/lost/oversized'],
  ['DELETE /api/v1/connections/{id}', '/api/v1/connections/none'],
  ['POST /api/v1/settings', undefined, { document: { destinations: [{ match: '/queue/x', maxMessages: 1 }] } }],
  ['POST /api/v1/settings', undefined, { document: {}, baseRevision: 0 }],
  ['POST /api/v1/settings/entries', undefined, { section: 'users', name: 'bob', action: 'add', password: 'secret' }],
  ['POST /api/v1/settings/adopt', undefined, { dryRun: true }],
  ['GET /api/v1/settings'],
  ['GET /api/v1/settings/history'],
  ['GET /api/v1/settings/schema'],
  ['POST /api/v1/reload'],
  ['DELETE /api/v1/jobs/{id}', '/api/v1/jobs/7'],
  ['POST /api/v1/xa/{id}/commit', '/api/v1/xa/7/commit'],
  ['POST /api/v1/xa/{id}/rollback', '/api/v1/xa/7/rollback'],
  ['DELETE /api/v1/xa/{id}', '/api/v1/xa/7'],
  ['POST /api/v1/clocks', undefined, {}],
  ['POST /api/v1/clocks', undefined, { force: 'yes' }],
  ['POST /api/v1/import/comparison', undefined, {}],
  ['POST /api/v1/import', undefined, { id: 'described', number: 0, text: '' }],
  ['POST /api/v1/import', undefined, { id: 'described', number: -1, text: '' }],
  ['POST /api/v1/transfer', undefined, {}],
  ['POST /api/v1/takeover', undefined, {}],
  ['POST /api/v1/members', undefined, { id: 'c', address: `127.0.0.1:${farPort}` }],
  ['POST /api/v1/members/{id}/promote', '/api/v1/members/c/promote', {}],
  ['DELETE /api/v1/members/{id}', '/api/v1/members/c'],
  ['DELETE /api/v1/session'],
];

/** Converts to a zod schema that refuses undocumented fields. */
function schemaOf(schema: Json, { components }: Description): z.ZodType {
  const text = JSON.stringify({ ...schema, $defs: components.schemas }, (_key, value: unknown) =>
    typeof value === 'object' && value !== null && 'properties' in value && !('additionalProperties' in value)
      ? { ...value, additionalProperties: false }
      : value,
  );
  return z.fromJSONSchema(
    JSON.parse(text.replaceAll('#/components/schemas/', '#/$defs/')) as z.core.JSONSchema.JSONSchema,
  );
}

t.test('every route is in the OpenAPI document, and its answers match their schemas', async (t) => {
  const { stdout } = await lockstep('passwd', 'ann', '--password', 'secret');
  const users = [{ name: 'ann', password: stdout.trim(), groups: ['ops'] }];
  const config = {
    users,
    permissions: [{ match: '>', read: ['ops'], write: ['ops'], admin: ['ops'] }],
    links: [{ name: 'far', uri: `tcp://127.0.0.1:${farPort}` }],
  };
  const cluster = await ProcessCluster.start({ nodes: 2, config: JSON.stringify(config), login: 'ann:secret' });
  t.teardown(() => cluster.stop(!t.passing()));
  await cluster.settled();
  const { adminPort, stompPort } = cluster.nodes[1]!;
  const client = await RawClient.open(stompPort);
  client.say('CONNECT\naccept-version:1.2\nhost:h\nlogin:ann\npasscode:secret\n\n\0');
  client.say('SEND\ndestination:/queue/orders\n\none\0');
  client.say(Buffer.from('SEND\ndestination:/queue/bytes\n\n\u00ff\0', 'latin1'));
  client.say('SUBSCRIBE\nid:1\ndestination:/topic/news\n\n\0');
  client.say('SUBSCRIBE\nid:2\ndestination:/queue/orders\nack:client\nreceipt:all\n\n\0');
  await client.receipt('all');

  const authorization = `Basic ${btoa('ann:secret')}`;
  const ask = async (method: string, path: string, body?: object): Promise<Response> =>
    fetch(`http://127.0.0.1:${adminPort}${path}`, {
      method,
      redirect: 'manual',
      headers: { authorization, ...(body === undefined ? {} : { 'content-type': 'application/json' }) },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  const description = (await (await ask('GET', '/api/openapi.json')).json()) as Description;
  const operations = Object.entries(description.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => [`${method.toUpperCase()} ${path}`, operation] as const),
  );
  t.same(operations.map(([name]) => name).toSorted(), [...new Set(sampleRequests.map(([name]) => name))].toSorted());

  for (const [name, operation] of operations) t.ok(operation.summary, `${name} has a summary`);
  for (const [name, given, body] of sampleRequests) {
    const [method, template] = name.split(' ') as [string, string];
    const path = given ?? template;
    const answer = await ask(method, path, body);
    const { responses } = operations.find(([known]) => known === name)![1];
    const type = answer.headers.get('content-type')?.split(';')[0] ?? 'text/html';
    const schema = (responses[answer.status] ?? responses['default'])?.content[type]?.schema;
    const what = `${method} ${path}: ${answer.status} ${type}`;
    if (schema === undefined) t.fail(`${what} is not described`);
    else if (!type.endsWith('json')) await answer.body?.cancel();
    else t.equal(schemaOf(schema, description).safeParse(await answer.json()).error?.message, undefined, what);
  }
});
