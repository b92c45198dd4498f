import { z } from 'zod';

import type { UserView } from '../security/permission-rules.ts';
import type { AdminAuthenticator } from './login/admin-authenticator.ts';
import type { TypedServer } from './openapi/typed-server.ts';

const user: z.ZodType<UserView> = z
  .object({
    name: z.string(),
    groups: z.array(z.string()),
    hasPassword: z
      .boolean()
      .meta({ description: 'Whether the user has a password; otherwise only a certificate is accepted' }),
    hasRabbitMqHash: z
      .boolean()
      .meta({ description: 'Whether the password still has the weaker hash that it had at RabbitMQ' }),
    link: z.boolean().meta({ description: 'Whether other brokers may log in as this user' }),
    permissions: z
      .array(z.object({ match: z.string(), may: z.array(z.enum(['read', 'write', 'create', 'admin'])) }))
      .meta({
        description: 'The first permission that matches a destination applies; without a match, the user has no rights',
      }),
  })
  .meta({ id: 'User' });

const schema = {
  summary: 'Users and their permissions',
  description: 'Those of the broker and those of this node. Without users, every client may do everything.',
  answers: { 200: z.array(user) },
};

/** Adds `GET /api/v1/users`. The answer contains no password hashes. */
export function addUserRoute(server: TypedServer, gate: AdminAuthenticator | null): void {
  server.get('/api/v1/users', { schema }, () => gate?.users ?? []);
}
