import { z } from 'zod';

import type { Answer } from './fields.ts';
import { countSchema, nodeIdSchema } from './fields.ts';

export const listedHostSchema = z
  .object({
    name: z.string().meta({ description: '`/`: the default host' }),
    messages: countSchema('Messages and schedules in its queues'),
    bytes: countSchema('Size of their headers and bodies'),
    connections: countSchema('Its connections at the node that answers'),
    maxConnections: countSchema('Limit at each node; 0: none'),
    maxBytes: countSchema('Limit for `bytes`; 0: none'),
    administers: z
      .boolean()
      .meta({ description: 'Whether the user may close its connections and remove its schedules' }),
  })
  .meta({ id: 'VirtualHost' });
export type ListedHost = Answer<typeof listedHostSchema>;

export const hostConnectionsSchema = z
  .object({
    host: z.string(),
    node: nodeIdSchema('Node at which the clients are'),
    connections: countSchema('At least 1'),
  })
  .meta({ id: 'HostConnections' });
export type HostConnections = Answer<typeof hostConnectionsSchema>;
