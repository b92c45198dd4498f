/** The schemas, for the OpenAPI document. Building them takes time, so only the admin server imports this file. */
export * from './alarms.ts';
export * from './branches.ts';
export * from './clients.ts';
export * from './exchanges.ts';
export * from './history.ts';
export * from './hosts.ts';
export * from './links.ts';
export * from './lists.ts';
export * from './members.ts';
export * from './outcomes.ts';
export * from './policies.ts';
export * from './process.ts';
export * from './queues.ts';
export * from './settings.ts';
export * from './time.ts';
export * from './users.ts';
