import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { freePorts } from '../../harness/free-ports.ts';
import type { Certificate, RestartableServer } from '../server.ts';
import { foreignPatienceMs, killChild, stopChild, untilConnects } from './foreign.ts';
import { rabbitMqEnvironment, rabbitMqProgram, spawnPortMapper, spawnRabbitMq } from './rabbitmq-process.ts';
import type { RabbitMqVersion } from './rabbitmq-process.ts';

export interface RabbitMqWishes {
  /** Default: 3. */
  readonly version?: RabbitMqVersion;
  /** Further lines for `rabbitmq.conf`. */
  readonly settings?: string;
  /** Queues that exist from the start, each with its arguments. */
  readonly queues?: Readonly<Record<string, object>>;
  /** Exchanges that exist from the start, each with its type. */
  readonly exchanges?: Readonly<Record<string, string>>;
  /** The port for AMQP. Default: none. */
  readonly amqpPort?: number;
  /** Routing keys of `amq.topic`, each with the queue that is bound to it. */
  readonly bindings?: Readonly<Record<string, string>>;
  /** A user of the definitions that `settings` loads. Default: `guest`. */
  readonly user?: { readonly login: string; readonly passcode: string };
}

export interface RabbitMq extends RestartableServer {
  /** Runs `rabbitmqctl`, and resolves with its output. */
  readonly control: (...args: readonly string[]) => Promise<string>;
}

/** The user `guest` may use every queue except those whose name begins with `forbidden`. */
function definitions({ queues = {}, exchanges = {}, bindings = {} }: RabbitMqWishes): object {
  const vhost = '/';
  const allowed = '^(?!forbidden)';
  return {
    vhosts: [{ name: vhost }],
    users: [{ name: 'guest', password: 'guest', tags: '' }],
    permissions: [{ user: 'guest', vhost, configure: allowed, write: allowed, read: allowed }],
    queues: Object.entries(queues).map(([name, given]) => {
      return { name, vhost, durable: true, auto_delete: false, arguments: given };
    }),
    exchanges: Object.entries(exchanges).map(([name, type]) => {
      return { name, vhost, type, durable: true, auto_delete: false, internal: false, arguments: {} };
    }),
    bindings: Object.entries(bindings).map(([key, destination]) => {
      return { vhost, source: 'amq.topic', routing_key: key, destination, destination_type: 'queue', arguments: {} };
    }),
  };
}

/** Returns the lines of `rabbitmq.conf` for the TLS listener. */
function tlsLines(port: number, { cert, key, ca }: Certificate): string {
  const files = `ssl_options.certfile = ${cert}\nssl_options.keyfile = ${key}\nssl_options.cacertfile = ${ca}`;
  const demand = 'ssl_options.verify = verify_peer\nssl_options.fail_if_no_peer_cert = true';
  return `stomp.listeners.ssl.1 = 127.0.0.1:${port}\n${files}\n${demand}\n`;
}

/** Starts RabbitMQ with default settings and its STOMP plugin, on loopback and with its own data directory. */
export async function startRabbitMq(
  certificate: Certificate | null = null,
  wishes: RabbitMqWishes = {},
): Promise<RabbitMq> {
  const { version = 3, user = { login: 'guest', passcode: 'guest' } } = wishes;
  const controller = rabbitMqProgram('rabbitmqctl', version);
  const directory = await mkdtemp(join(tmpdir(), 'compatibility-rabbitmq-'));
  const [port, distribution, mapper, tls] = (await freePorts(4)) as [number, number, number, number];
  let settings = (certificate === null ? '' : tlsLines(tls, certificate)) + (wishes.settings ?? '');
  if ((wishes.queues ?? wishes.exchanges) !== undefined) {
    await writeFile(join(directory, 'definitions.json'), JSON.stringify(definitions(wishes)));
    settings += `\nload_definitions = ${join(directory, 'definitions.json')}\n`;
  }
  const ways = { port, distribution, mapper, amqpPort: wishes.amqpPort };
  const options = { node: `peer${port}@localhost`, directory, home: directory, ...ways, settings, version };
  const portMapper = await spawnPortMapper(mapper, directory);
  let running = await spawnRabbitMq(options);
  const connects = async (): Promise<void> =>
    untilConnects(running, port, `host:/\nlogin:${user.login}\npasscode:${user.passcode}`, directory);
  const stop = async (): Promise<void> => {
    await stopChild(running);
    await stopChild(portMapper);
    await rm(directory, { recursive: true, force: true });
  };
  const restart = async (): Promise<void> => {
    await killChild(running);
    running = await spawnRabbitMq(options);
    await connects();
  };
  const control = async (...args: readonly string[]): Promise<string> => {
    const env = { ...process.env, ...rabbitMqEnvironment(options) };
    return (await promisify(execFile)(controller, args, { env })).stdout;
  };
  const login = { host: '/', ...user };
  try {
    await connects();
  } catch (error) {
    await stop();
    throw error;
  }
  const ports = { port, tlsPort: certificate === null ? null : tls };
  return { name: 'RabbitMQ', ...ports, ...login, patienceMs: foreignPatienceMs, stop, restart, control };
}
