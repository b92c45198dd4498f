/** Runs the applications in `src/main/java`. Each turns an order into a row and an invoice, with a transaction manager. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, cpSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';

import { checkMavenBuild } from '../../harness/maven.ts';
import { commonJavaOptions } from '../java.ts';

const project = import.meta.dirname;
const [classes, libraries] = [join(project, 'target/classes'), join(project, 'target/dependency')];
const classPath = `--class-path=${classes}${delimiter}${join(libraries, '*')}`;
checkMavenBuild(project, 'target/classes/lockstep/managers/Orders.class', 'jms-managers');

export interface Surroundings {
  /** For its output and its manager's log. It exists, and is empty. */
  readonly directory: string;
  readonly databaseUrl: string;
  /** Only the relay uses more than the first. */
  readonly uris: readonly string[];
}

/** What an application makes of an order. Only the bean can leave something out. */
export interface Results {
  readonly rows: boolean;
  readonly invoices: boolean;
}

/** A JVM that can be killed, and started again with the same files. */
export class Application {
  readonly #directory: string;
  readonly #args: readonly string[];
  readonly #java: string;
  #process!: ChildProcess;

  constructor(directory: string, args: readonly string[], java: string = 'java') {
    this.#directory = directory;
    this.#args = [...commonJavaOptions, ...args];
    this.#java = java;
    this.start();
  }

  get output(): string {
    return readFileSync(join(this.#directory, 'output.log'), 'utf8');
  }

  start(): void {
    const output = openSync(join(this.#directory, 'output.log'), 'a');
    this.#process = spawn(this.#java, this.#args, { cwd: this.#directory, stdio: ['ignore', output, output] });
    closeSync(output);
  }

  async kill(): Promise<void> {
    if (this.#process.kill('SIGKILL')) await once(this.#process, 'exit');
  }
}

/** By default, Narayana recovers every two minutes, and leaves a branch without a decision alone for 20 s. */
export const quickRecovery: readonly string[] = [
  '-DRecoveryEnvironmentBean.periodicRecoveryPeriod=1',
  '-DRecoveryEnvironmentBean.recoveryBackoffPeriod=1',
  '-DJTAEnvironmentBean.orphanSafetyInterval=1000',
];

export function startRelay({ directory, databaseUrl, uris }: Surroundings): Application {
  const logging = [
    '-Dslf4j.provider=org.slf4j.helpers.NOP_FallbackServiceProvider',
    '-Dorg.jboss.logging.provider=jdk',
  ];
  const main = ['lockstep.managers.relay.Relay', databaseUrl, ...uris];
  // The client puts off the close of a consumer until its transaction ends, even if that waits for a message.
  const timeout = '-DCoordinatorEnvironmentBean.defaultTimeout=10';
  return new Application(directory, [...quickRecovery, timeout, ...logging, classPath, ...main]);
}

export function startForwarder(directory: string, source: string, target: string): Application {
  return new Application(directory, [classPath, 'lockstep.managers.relay.Forwarder', source, target]);
}

export function startAtomikos(
  pool: 'own' | 'pooled-jms',
): (surroundings: Surroundings, results: Results) => Application {
  return ({ directory, databaseUrl, uris }: Surroundings, { rows }: Results): Application => {
    // By default, Atomikos recovers every 10 s, and leaves a branch without a decision alone for five minutes.
    const recovery = ['recovery_delay=1000', 'max_timeout=15000', 'registered=true', 'tm_unique_name=shop'];
    const properties = [`-Dpool=${pool}`, `-Drows=${rows}`, ...recovery.map((one) => `-Dcom.atomikos.icatch.${one}`)];
    const main = ['lockstep.managers.atomikos.JoiningRelay', databaseUrl, uris[0]!];
    return new Application(directory, [...properties, classPath, ...main]);
  };
}

export function startSpringBoot({ directory, databaseUrl, uris }: Surroundings): Application {
  const properties = [
    `--spring.activemq.broker-url=${uris[0]}`,
    `--spring.datasource.url=${databaseUrl}`,
    '--narayana.periodic-recovery-period=1',
    '--narayana.recovery-backoff-period=1',
  ];
  return new Application(directory, [...quickRecovery, classPath, 'lockstep.managers.spring.Billing', ...properties]);
}

/** TomEE's own file, without the ports for HTTP and for a shutdown. */
const serverXml = `<Server port="-1">
  <Listener className="org.apache.tomee.catalina.ServerListener"/>
  <Service name="Catalina">
    <Engine name="Catalina" defaultHost="localhost"><Host name="localhost" appBase="webapps"/></Engine>
  </Service>
</Server>`;

/** It has only the addresses. An empty `BrokerXmlConfig` keeps TomEE from starting a broker of its own. */
function tomeeXml({ databaseUrl, uris }: Surroundings): string {
  return `<tomee>
  <Resource id="adapter" type="ActiveMQResourceAdapter">
    BrokerXmlConfig =
    ServerUrl = ${uris[0]!.replaceAll('&', '&amp;')}
  </Resource>
  <Resource id="broker" type="jakarta.jms.ConnectionFactory">ResourceAdapter = adapter</Resource>
  <Container id="beans" ctype="MESSAGE">ResourceAdapter = adapter</Container>
  <Resource id="postgres" type="XADataSource" class-name="org.postgresql.xa.PGXADataSource">
    Url = ${databaseUrl}
  </Resource>
  <Resource id="database" type="DataSource">
    XaDataSource = postgres
    UserName = postgres
  </Resource>
</tomee>`;
}

export function startTomee(surroundings: Surroundings, { rows, invoices }: Results): Application {
  const { directory } = surroundings;
  const home = join(project, 'target/tomee', readdirSync(join(project, 'target/tomee'))[0]!);
  cpSync(join(home, 'conf'), join(directory, 'conf'), { recursive: true });
  writeFileSync(join(directory, 'conf/server.xml'), serverXml);
  writeFileSync(join(directory, 'conf/tomee.xml'), tomeeXml(surroundings));
  const driver = readdirSync(libraries).find((name) => name.startsWith('postgresql'))!;
  cpSync(join(libraries, driver), join(directory, 'lib', driver));
  for (const part of ['lockstep/managers/Orders.class', 'lockstep/managers/bean'])
    cpSync(join(classes, part), join(directory, 'webapps/billing/WEB-INF/classes', part), { recursive: true });
  mkdirSync(join(directory, 'temp'));
  const args = [
    ...['java.lang', 'java.io', 'java.util'].map((name) => `--add-opens=java.base/${name}=ALL-UNNAMED`),
    ...[`-Dcatalina.home=${home}`, `-Dcatalina.base=${directory}`, `-Djava.io.tmpdir=${join(directory, 'temp')}`],
    ...[`-Drows=${rows}`, `-Dinvoices=${invoices}`],
    `--class-path=${['bootstrap.jar', 'tomcat-juli.jar'].map((jar) => join(home, 'bin', jar)).join(delimiter)}`,
    'org.apache.catalina.startup.Bootstrap',
  ];
  // TomEE 9 sets a security policy, which Java refuses from version 24 on. Debian's ActiveMQ brings Java 17.
  return new Application(directory, args, '/usr/bin/java');
}
