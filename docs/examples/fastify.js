import { fastify } from 'fastify';
import { createBroker } from 'lockstep';

const { PORT = '3000', STOMP_PORT = '61613' } = process.env;

const broker = await createBroker({ data: './data', listeners: [{ stomp: STOMP_PORT }], log: { level: 'warn' } });

const app = fastify();
app.addHook('onClose', () => broker.close());
app.get('/queues', () => broker.queues());
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void app.close());

const address = await app.listen({ port: Number(PORT) });
console.log(`${address}/queues shows the queues of ${broker.url}`);
