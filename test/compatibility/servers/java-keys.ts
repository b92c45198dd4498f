import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

import type { Certificate } from '../server.ts';

const password = 'changeit';

/** Creates key stores for a Java server from PEM files. Returns them as attributes of ActiveMQ's `sslContext`. */
export function keyStores({ cert, key, ca }: Certificate, directory: string): string {
  const [own, trusted] = [join(directory, 'own.p12'), join(directory, 'trusted.p12')];
  const run = (command: string, args: readonly string[]): void => void execFileSync(command, args, { stdio: 'pipe' });
  run('openssl', ['pkcs12', '-export', '-in', cert, '-inkey', key, '-out', own, '-passout', `pass:${password}`]);
  // Java does not trust certificates that OpenSSL exports without a key, so keytool creates this store.
  const store = ['-keystore', trusted, '-storetype', 'PKCS12', '-storepass', password];
  run('keytool', ['-importcert', '-noprompt', '-alias', 'authority', '-file', ca, ...store]);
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
