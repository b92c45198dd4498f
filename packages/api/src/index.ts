/** The types of the admin API's answers. Importing them loads no code. */
export type * from './alarms.ts';
export type * from './branches.ts';
export type * from './clients.ts';
export type * from './exchanges.ts';
export type * from './history.ts';
export type * from './hosts.ts';
export type * from './links.ts';
export type * from './lists.ts';
export type * from './members.ts';
export type * from './outcomes.ts';
export type * from './policies.ts';
export type * from './process.ts';
export type * from './queues.ts';
export type * from './settings.ts';
export type * from './settings-effect.ts';
export type * from './time.ts';
export type * from './users.ts';
