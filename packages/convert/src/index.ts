/** Converts the configuration of ActiveMQ or RabbitMQ. */
export { convert } from './convert.ts';
export type { ConvertFlags } from './convert.ts';
