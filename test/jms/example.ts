/** `examples/jms` as a library of the examples' contract. */
import { basename, join } from 'node:path';

import { checkMavenBuild } from '../harness/maven.ts';
import type { Library } from '../clients/examples/libraries.ts';

const project = join(import.meta.dirname, '../../examples/jms');
const sources = 'src/main/java/com/example/orders';
/** It runs too briefly to gain from the optimising compiler. JVMs in different namespaces would share a file of counters. */
const options = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData'];

/** Compiles the copy in the working directory, which a test may have edited, and runs it. */
function command(file: string): readonly string[] {
  checkMavenBuild(project, 'target/orders.jar', 'jms');
  const script = `
    javac ${options.map((option) => `-J${option}`).join(' ')} -proc:none -cp "$1" -d classes ${sources}/*.java &&
    exec java ${options.join(' ')} -Dfile.encoding=UTF-8 -Djdk.net.hosts.file=/etc/hosts \
      -cp "classes:src/main/resources:$1" com.example.orders.OrdersApplication --spring.profiles.active="$2"`;
  return ['sh', '-c', script, 'sh', join(project, 'target/dependency/*'), basename(file, '.java').toLowerCase()];
}

export const springJms: Library = {
  name: 'Spring JMS',
  folder: 'jms',
  file: (role) => `${sources}/${role === 'consumer' ? 'Consumer' : 'Producer'}.java`,
  command,
  furtherAttempt: /Could not refresh JMS Connection/,
  longJob: 'try { if (order.equals("long")) Thread.sleep(60_000); } catch (InterruptedException ended) { return; }',
};
