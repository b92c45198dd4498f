/** ActiveMQ's Java client in a pod. */
import { execFile } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { trustOptions } from '../compatibility/servers/java-keys.ts';
import type { Engine } from '../containers/engine.ts';
import { driverBuild, Java, ownHostsOption } from '../jms/java.ts';

export const jmsImage = 'registry.example/jms:1';

/** Adds a runtime of this machine's Java to the image `lockstep`, so that no registry is needed. */
export async function buildJmsImage(engine: Engine): Promise<void> {
  const context = join(engine.folder, 'jms-image');
  const modules = 'java.se,jdk.crypto.ec,jdk.unsupported';
  await promisify(execFile)('jlink', ['--add-modules', modules, '--output', join(context, 'java')]);
  cpSync(driverBuild, join(context, 'driver'), { recursive: true });
  const steps = ['FROM lockstep', 'COPY java /opt/java', `COPY driver ${driverBuild}`];
  writeFileSync(join(context, 'Dockerfile'), steps.join('\n'));
  await engine.run(`docker build --tag ${jmsImage} ${context}`);
}

/** Starts the pod `jms`, and a JVM in it that trusts the authority in the file `ca`. The JVM ends with the pod. */
export async function startJmsPod(engine: Engine, ca: string): Promise<Java> {
  const options = trustOptions(ca).map((option) => option.replace(ca, '/tmp/ca'));
  await engine.run(`
    kubectl run jms --image ${jmsImage} --command -- sleep 86400
    kubectl wait pod jms --for condition=Ready --timeout 5m
    kubectl exec --stdin jms -- sh -c 'cat > /tmp/ca.p12' < ${ca}.p12`);
  return new Java('6', {
    options,
    launch: (args) => {
      // The client asks the cluster's name server.
      const words = args.filter((word) => word !== ownHostsOption).map((word) => `'${word}'`);
      const child = engine.spawn(`kubectl exec --stdin jms -- /opt/java/bin/java ${words.join(' ')}`);
      child.stderr.pipe(process.stderr, { end: false });
      return child;
    },
  });
}
