import { z } from 'zod';
import { countSchema } from '../answers.ts';
import type { TypedServer } from '../typed-server.ts';
import type { ListedHost } from '../answer-types.ts';

const host: z.ZodType<ListedHost> = z
  .object({
    name: z.string().meta({ description: '`/`: the default host' }),
    messages: countSchema('Messages and jobs in its queues'),
    bytes: countSchema('Size of their headers and bodies'),
    connections: countSchema('Its connections at the node that answers'),
    maxConnections: countSchema('Limit at each node; 0: none'),
    maxBytes: countSchema('Limit for `bytes`; 0: none'),
    administers: z.boolean().meta({ description: 'Whether the user may close its connections and remove its jobs' }),
  })
  .meta({ id: 'VirtualHost' });

const schema = { summary: 'The virtual hosts that the user may use', answers: { 200: z.array(host) } };

export function addHostRoutes(server: TypedServer): void {
  server.get('/api/v1/hosts', { schema }, ({ node, access }) => {
    const ofBroker = access.denies('manage', null) === null;
    return node.services.hosts
      .list()
      .map((one) => ({ ...one, administers: ofBroker || access.roleIn?.(one.name) === 'administrator' }));
  });
}
