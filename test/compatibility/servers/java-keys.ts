import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import type { Certificate } from '../server.ts';

const password = 'changeit';

const run = (command: string, args: readonly string[]): void => void execFileSync(command, args, { stdio: 'pipe' });

/** Java does not trust certificates that OpenSSL exports without a key, so keytool creates this store. */
function createTrustStore(ca: string, file: string): void {
  const store = ['-keystore', file, '-storetype', 'PKCS12', '-storepass', password];
  run('keytool', ['-importcert', '-noprompt', '-alias', 'authority', '-file', ca, ...store]);
}

/** Creates a trust store beside the PEM file of an authority. Returns the options of a JVM that trusts it. */
export function trustOptions(ca: string): readonly string[] {
  const file = `${ca}.p12`;
  if (!existsSync(file)) createTrustStore(ca, file);
  return [`-Djavax.net.ssl.trustStore=${file}`, `-Djavax.net.ssl.trustStorePassword=${password}`];
}

/** Creates key stores for a Java server from PEM files. Returns them as attributes of ActiveMQ's `sslContext`. */
export function keyStores({ cert, key, ca }: Certificate, directory: string): string {
  const [own, trusted] = [join(directory, 'own.p12'), join(directory, 'trusted.p12')];
  run('openssl', ['pkcs12', '-export', '-in', cert, '-inkey', key, '-out', own, '-passout', `pass:${password}`]);
  createTrustStore(ca, trusted);
  const attributes = {
    keyStore: `file:${own}`,
    keyStoreType: 'PKCS12',
    keyStorePassword: password,
    trustStore: `file:${trusted}`,
    trustStoreType: 'PKCS12',
    trustStorePassword: password,
  };
  return Object.entries(attributes)
    .map(([name, value]) => `${name}="${value}"`)
    .join(' ');
}
