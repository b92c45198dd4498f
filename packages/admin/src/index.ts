/** What commands and nodes need of the admin API without the libraries of `@lockstep/admin/server`. */
export { missingMembersHeader } from './answers.ts';
export { consoleFiles } from './console-files.ts';
export type { AdminHosts } from './guards.ts';
export { AdminAuthenticator } from './login/admin-authenticator.ts';
export type { AdminAuthenticatorOptions } from './login/admin-authenticator.ts';
export { parseQueueName, parseTargetQueue } from './queue-names.ts';
export type { ProcessLimits } from './rabbitmq/requests.ts';
export type { ProgramDetails, ReloadOutcome } from './routes/process.ts';
export { stillStarting } from './typed-server.ts';
