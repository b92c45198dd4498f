/** A suite of behaviours for several servers, and the page with the results. */
export { comparedExchanges } from './behaviours/exchanges.ts';
export { behaviours, sections } from './behaviours/index.ts';
export { rabbitMqPolicies } from './behaviours/policies.ts';
export { observeAll } from './run.ts';
export type { Certificate, RestartableServer, RunningServer, Server } from './server.ts';
export { spawnActiveMq, spawnActiveMqBrokers } from './servers/activemq-process.ts';
export { startActiveMq } from './servers/activemq.ts';
export { killChild, spawnServer, stopChild, untilConnects } from './servers/foreign.ts';
export { keyStores } from './servers/java-keys.ts';
export { startLockstep } from './servers/lockstep.ts';
export { rabbitMqEnvironment, rabbitMqProgram, spawnPortMapper, spawnRabbitMq } from './servers/rabbitmq-process.ts';
export { startRabbitMq } from './servers/rabbitmq.ts';
export type { RabbitMq } from './servers/rabbitmq.ts';
export { readOutcomes, writeOutcomes } from './outcomes.ts';
export type { Outcomes } from './outcomes.ts';
export { columns, render, summary, unexplained } from './table.ts';
export { parseNetworks, renderNetworks, tallyKey, tallyRows } from './network-table.ts';
export { pageOf } from './page.ts';
