import type {
  FastifyBaseLogger,
  FastifyInstance,
  FastifyTypeProvider,
  RawReplyDefaultExpression,
  RawRequestDefaultExpression,
  RawServerDefault,
} from 'fastify';
import type { z } from 'zod';
import { viewOfNode } from './hosts/host-view.ts';
import type { AdminNode } from './hosts/host-view.ts';

declare module 'fastify' {
  /**
   * Schema of an API route. `params`, `querystring` and `body` are zod schemas that validate requests; the rest
   * documents the route.
   */
  interface FastifySchema {
    /** Summary in one line. */
    readonly summary?: string;
    readonly description?: string;
    /** Successful answers by status code. */
    readonly answers?: Readonly<Record<number, z.ZodType>>;
  }
}

/** Gives handlers the parsed types of their schemas. */
export interface ZodTypes extends FastifyTypeProvider {
  readonly validator: this['schema'] extends z.ZodType ? z.output<this['schema']> : unknown;
}

/** The admin port's server. */
export type TypedServer = FastifyInstance<
  RawServerDefault,
  RawRequestDefaultExpression,
  RawReplyDefaultExpression,
  FastifyBaseLogger,
  ZodTypes
>;

export type { AdminNode };

declare module 'fastify' {
  interface FastifyRequest {
    /** The running node, as the scope of the route sees it (`scopeOf`). Only for routes under `requireNode`. */
    node: AdminNode;
  }
}

export const stillStarting = 'this node is still starting';

/** Refuses requests to the server's routes until the node has started, after all other checks of the request. */
export function requireNode(server: TypedServer, subject: () => AdminNode | null): void {
  server.decorateRequest('node', null as unknown as AdminNode);
  server.addHook('preHandler', async (request, reply) => {
    const node = subject();
    if (node === null) {
      const isApi = request.url.startsWith('/api/');
      return reply.code(503).send(isApi ? { reason: stillStarting } : `${stillStarting}\n`);
    }
    const { hostScope } = request;
    request.node = hostScope === null ? node : viewOfNode(node, hostScope);
    return undefined;
  });
}
