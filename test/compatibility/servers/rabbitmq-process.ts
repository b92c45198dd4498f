import type { ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';

import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import { installDebian, spawnServer } from './foreign.ts';

/** Unlike the scripts in /usr/sbin, these do not change the user. */
const debianPrograms = '/usr/lib/rabbitmq/bin';
/** Where `.ci/run` installs RabbitMQ 4 from conda-forge. */
const condaPrefix = process.env['RABBITMQ_4'] ?? join(homedir(), '.cache/lockstep/rabbitmq-4.2.5');

/** 3: Debian's 3.10. 4: conda-forge's 4.2. */
export type RabbitMqVersion = 3 | 4;

/** Returns the path of one of RabbitMQ's programs. Throws if that version is not installed. */
export function rabbitMqProgram(name: string, version: RabbitMqVersion = 3): string {
  const program = join(version === 3 ? debianPrograms : join(condaPrefix, 'lib/rabbitmq/sbin'), name);
  if (version === 3) installDebian('rabbitmq-server', program);
  if (existsSync(program)) return program;
  const install = `micromamba create -y -p ${condaPrefix} -c conda-forge rabbitmq-server=4.2.5`;
  throw new Error(`RabbitMQ 4 is not installed: run \`${install}\`, or set RABBITMQ_4 to the folder that has it`);
}

export interface RabbitMqOptions {
  /** The name of the node, as `NAME@localhost`. */
  readonly node: string;
  /** The folder for its configuration, data and output. It is created if it does not exist. */
  readonly directory: string;
  /** The folder with the shared secret of the cluster. */
  readonly home: string;
  readonly port: number;
  /** Default: it does not listen for AMQP. */
  readonly amqpPort?: number | undefined;
  /** The port for other nodes, and the port of Erlang's port mapper. */
  readonly distribution: number;
  readonly mapper: number;
  /** Further lines for its configuration. */
  readonly settings?: string;
  /** Further plugins. */
  readonly plugins?: readonly string[];
  /** Default: 3. */
  readonly version?: RabbitMqVersion;
}

/** Returns the environment in which RabbitMQ's programs find the node. */
export function rabbitMqEnvironment({ home, node, mapper, version }: RabbitMqOptions): NodeJS.ProcessEnv {
  // Otherwise Erlang starts its own port mapper as a daemon, which would never end.
  const flags = { ERL_FLAGS: '-start_epmd false' };
  const erlang = version === 4 ? { PATH: `${join(condaPrefix, 'bin')}:${process.env['PATH']}` } : {};
  return { ...mapperEnvironment(mapper), ...flags, ...erlang, HOME: home, RABBITMQ_NODENAME: node };
}

function mapperEnvironment(port: number): NodeJS.ProcessEnv {
  return { ERL_EPMD_ADDRESS: '127.0.0.1', ERL_EPMD_PORT: String(port) };
}

/** Starts Erlang's port mapper, by which nodes find each other. Resolves when it accepts connections. */
export async function spawnPortMapper(port: number, directory: string): Promise<ChildProcess> {
  rabbitMqProgram('rabbitmq-server');
  const child = await spawnServer('epmd', [], mapperEnvironment(port), directory);
  await until('Erlang’s port mapper', async () =>
    RawClient.open(port).then(
      (client) => {
        client.drop();
        return true;
      },
      () => false,
    ),
  );
  return child;
}

/**
 * Starts RabbitMQ with its STOMP plugin and the data in its directory. Resolves before it accepts connections. Its
 * port mapper must run.
 */
export async function spawnRabbitMq(options: RabbitMqOptions): Promise<ChildProcess> {
  const { directory, port, amqpPort, distribution, settings = '', plugins = [] } = options;
  const command = rabbitMqProgram('rabbitmq-server', options.version);
  await mkdir(join(directory, 'log'), { recursive: true });
  const amqp = amqpPort === undefined ? 'listeners.tcp = none' : `listeners.tcp.1 = 127.0.0.1:${amqpPort}`;
  const lines = `${amqp}\nstomp.listeners.tcp.1 = 127.0.0.1:${port}\nlog.file.level = warning\n${settings}`;
  await writeFile(join(directory, 'rabbitmq.conf'), lines);
  await writeFile(join(directory, 'enabled_plugins'), `[${['rabbitmq_stomp', ...plugins].join(',')}].\n`);
  const env = {
    ...rabbitMqEnvironment(options),
    // The script then becomes the broker, instead of waiting for it.
    RUNNING_UNDER_SYSTEMD: 'true',
    ERL_CRASH_DUMP: join(directory, 'crash'),
    RABBITMQ_DIST_PORT: String(distribution),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '-kernel inet_dist_use_interface {127,0,0,1}',
    RABBITMQ_CONFIG_FILE: join(directory, 'rabbitmq'),
    RABBITMQ_CONF_ENV_FILE: join(directory, 'none'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(directory, 'enabled_plugins'),
    RABBITMQ_LOG_BASE: join(directory, 'log'),
    RABBITMQ_MNESIA_BASE: join(directory, 'data'),
    RABBITMQ_PID_FILE: join(directory, 'pid'),
  };
  return spawnServer(command, [], env, directory);
}
