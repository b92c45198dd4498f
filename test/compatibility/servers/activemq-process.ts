import type { ChildProcess } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { installDebian, spawnServer } from './foreign.ts';

const home = '/usr/share/activemq';
const jar = `${home}/bin/activemq.jar`;

export interface ActiveMqOptions {
  readonly name: string;
  /** The folder for its configuration, data and output. It is created if it does not exist. */
  readonly directory: string;
  /** Further attributes of the `broker` element. */
  readonly attributes?: string;
  /** Directory of its store. Default: in `directory`. Brokers that share one take turns. */
  readonly store?: string;
  /** Further attributes of the store. */
  readonly storeAttributes?: string;
  /** The content of the `broker` element after the store, as XML. */
  readonly elements: string;
  /** The value of `-javaagent`. With an agent, the broker has its beans of JMX. */
  readonly agent?: string | undefined;
  /** Default: 512. */
  readonly heapMebibytes?: number;
}

/** Starts Debian's ActiveMQ with the data in its directory. Resolves before it accepts connections. */
export async function spawnActiveMq(options: ActiveMqOptions): Promise<ChildProcess> {
  const { name, directory, attributes = '', storeAttributes = '', elements, heapMebibytes = 512 } = options;
  const { store = join(directory, 'data/kahadb'), agent } = options;
  const broker = `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="${name}" useJmx="${agent !== undefined}" ${attributes}
    dataDirectory="${directory}/data">
    ${agent === undefined ? '' : '<managementContext><managementContext createConnector="false"/></managementContext>'}
    <persistenceAdapter><kahaDB directory="${store}" ${storeAttributes}/></persistenceAdapter>
    ${elements}
  </broker>`;
  // The agent looks up the name of its machine, and must ask no name server.
  const agentOptions = agent === undefined ? [] : [`-javaagent:${agent}`, '-Djdk.net.hosts.file=/etc/hosts'];
  return spawnActiveMqBrokers(directory, broker, heapMebibytes, agentOptions);
}

/** Starts one process for these `broker` elements. Resolves before they accept connections. */
export async function spawnActiveMqBrokers(
  directory: string,
  brokers: string,
  heapMebibytes = 512,
  javaOptions: readonly string[] = [],
): Promise<ChildProcess> {
  installDebian('activemq', jar);
  await mkdir(join(directory, 'conf'), { recursive: true });
  await mkdir(join(directory, 'data'), { recursive: true });
  const file = join(directory, 'conf/activemq.xml');
  await writeFile(
    file,
    `<beans xmlns="http://www.springframework.org/schema/beans" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://www.springframework.org/schema/beans http://www.springframework.org/schema/beans/spring-beans-2.0.xsd
  http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
  ${brokers}
</beans>
`,
  );
  const properties = Object.entries({
    'activemq.home': home,
    'activemq.base': directory,
    'activemq.conf': join(directory, 'conf'),
    'activemq.data': join(directory, 'data'),
    'java.io.tmpdir': join(directory, 'data'),
  });
  const args = [`-Xmx${heapMebibytes}M`, ...properties.map(([key, value]) => `-D${key}=${value}`), '-jar', jar];
  return spawnServer('java', [...javaOptions, ...args, 'start', `xbean:file:${file}`], {}, directory);
}
