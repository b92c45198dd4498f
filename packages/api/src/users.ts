import { z } from 'zod';

import type { Answer } from './fields.ts';

const grantedPermissions = z
  .array(
    z.object({
      host: z.string().exactOptional(),
      match: z.string(),
      may: z.array(z.enum(['read', 'write', 'create', 'watch', 'admin'])),
      isUnusable: z.literal(true).exactOptional().describe('The `groups` of the virtual host do not admit the user'),
    }),
  )
  .describe('The first permission that matches a destination applies; without a match, the user has no rights');
export type GrantedPermission = Answer<typeof grantedPermissions>[number];

export const userViewSchema = z
  .object({
    name: z.string(),
    level: z.string().describe('The level of a destination that `{user}` stands for in `permissions`'),
    groups: z.array(z.string()),
    hasPassword: z.boolean().describe('Whether the user has a password; otherwise only a certificate is accepted'),
    hasRabbitMqHash: z.boolean().describe('Whether the password still has the weaker hash that it had at RabbitMQ'),
    link: z.boolean().describe('Whether other brokers may log in as this user'),
    permissions: grantedPermissions,
  })
  .meta({ id: 'User' });
export type UserView = Answer<typeof userViewSchema>;

const step = z.object({
  step: z.string().describe('Such as `source`, `server`, `entry`, `password`, `keys`, `token` or `groups`'),
  detail: z.string().describe('The result of the step, or the cause of its failure'),
  failed: z.boolean().describe('The login can still succeed, if another server answers'),
});
export type LoginStep = Answer<typeof step>;

export const loginTestSchema = z
  .object({
    accepted: z.boolean(),
    reason: z.string().exactOptional().describe('The cause of a refusal'),
    steps: z.array(step),
    user: z.string().nullable().describe('The name as the broker knows it; null after a refusal'),
    level: z.string().nullable().describe('The level of a destination that `{user}` stands for'),
    groups: z.array(z.string()),
    hosts: z
      .array(z.string())
      .exactOptional()
      .describe('The virtual hosts that the user can enter, if the broker has any'),
    permissions: grantedPermissions,
    warnings: z.array(z.string()).describe('Such as a group that `permissions` spell in another case'),
  })
  .meta({ id: 'LoginTest' });
export type LoginTest = Answer<typeof loginTestSchema>;

const user = z.string().nullable().describe('Name of the user; null: not logged in, or no login required');

export const adminSessionSchema = z.object({
  needed: z.boolean().describe('Whether a login is required'),
  tokens: z.boolean().describe('Whether the passcode can be a token of the issuer in `oidc`'),
  user,
  groups: z.array(z.string()).describe('Groups of the user'),
  administers: z.boolean().describe('Whether the user has all rights'),
  watches: z.boolean().describe('Whether the user may see the whole broker, with all virtual hosts'),
  hasHosts: z
    .literal(true)
    .exactOptional()
    .describe('Present if a user is logged in, and the broker has virtual hosts'),
});
export type AdminSession = Answer<typeof adminSessionSchema>;

export const loggedInSchema = z.object({ user, token: z.string().exactOptional() });

export const destinationActions = ['read', 'write', 'manage', 'end'] as const;
export type DestinationAction = (typeof destinationActions)[number];

export const allowedActionsSchema = z
  .array(z.enum(destinationActions))
  .describe('`manage`: purge, pause, move and retry. `end`: delete.');
