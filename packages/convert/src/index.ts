/** Converts the configuration of ActiveMQ, Artemis or RabbitMQ. */
export { convert, convertFiles } from './convert.ts';
export type { ConvertFlags } from './convert.ts';
