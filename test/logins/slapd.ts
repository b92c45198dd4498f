import { execFileSync, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { freePorts } from '../harness/free-ports.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

export const suffix = 'dc=example,dc=com';
export const account: { readonly bindDn: string; readonly passcode: string } = {
  bindDn: `cn=reader,${suffix}`,
  passcode: 'reader-secret',
};

const encode = (text: string): string => Buffer.from(text).toString('base64');

/** Returns an entry in LDIF. */
export function entry(dn: string, attributes: Readonly<Record<string, string | readonly string[]>>): string {
  const lines = Object.entries(attributes).flatMap(([key, values]) =>
    [values].flat().map((one) => `${key}:: ${encode(one)}`),
  );
  return `dn:: ${encode(dn)}\n${lines.join('\n')}\n\n`;
}

/** Debian's OpenLDAP server on loopback, with its own configuration and data. */
export class Slapd {
  readonly url: string;
  readonly secureUrl: string;
  readonly #config: string;
  #process: ChildProcess | null = null;

  private constructor(config: string, [port, securePort]: readonly number[]) {
    this.#config = config;
    this.url = `ldap://127.0.0.1:${port}`;
    this.secureUrl = `ldaps://127.0.0.1:${securePort}`;
  }

  static async start(folder: string, tls: { cert: string; key: string }, entries: readonly string[]): Promise<Slapd> {
    mkdirSync(folder);
    const config = join(folder, 'slapd.conf');
    const lines = [
      ...['core', 'cosine', 'nis', 'inetorgperson'].map((name) => `include /etc/ldap/schema/${name}.schema`),
      ...['modulepath /usr/lib/ldap', 'moduleload back_mdb', 'sasl-host localhost'],
      ...[`TLSCertificateFile ${tls.cert}`, `TLSCertificateKeyFile ${tls.key}`],
      // Like Active Directory, it accepts any name with an empty password.
      'allow bind_anon_dn',
      ...['database mdb', `suffix "${suffix}"`, `directory ${folder}`, 'dbnosync'],
      ...[`rootdn "${account.bindDn}"`, `rootpw ${account.passcode}`],
      ...['access to attrs=userPassword by anonymous auth by * none', 'access to * by * read'],
    ];
    writeFileSync(config, `${lines.join('\n')}\n`);
    const root = entry(suffix, { objectClass: ['dcObject', 'organization'], dc: 'example', o: 'Example' });
    execFileSync('/usr/sbin/slapadd', ['-f', config], { input: root + entries.join('') });
    const slapd = new Slapd(config, await freePorts(2));
    await slapd.revive();
    return slapd;
  }

  async revive(): Promise<void> {
    // `-d` keeps it in the foreground.
    const args = ['-f', this.#config, '-h', `${this.url} ${this.secureUrl}`, '-d', '0'];
    const child = spawn('/usr/sbin/slapd', args, { stdio: 'ignore' });
    this.#process = child;
    await until('slapd to listen', async () => {
      if (child.exitCode !== null) throw new Error(`slapd has ended with ${child.exitCode}`);
      const client = await RawClient.open(Number(new URL(this.url).port)).catch(() => null);
      client?.drop();
      return client;
    });
  }

  setPassword(dn: string, password: string): void {
    execFileSync('ldappasswd', [
      '-x',
      '-H',
      this.url,
      '-D',
      account.bindDn,
      '-w',
      account.passcode,
      '-s',
      password,
      dn,
    ]);
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process?.kill(signal);
  }

  async kill(): Promise<void> {
    const child = this.#process;
    this.#process = null;
    if (child === null || child.exitCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }
}
