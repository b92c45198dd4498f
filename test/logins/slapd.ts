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

/** Returns the entry of a user below `base`, whose password is `NAME-secret`. */
export function user(uid: string, base: string, more: Parameters<typeof entry>[1] = {}): string {
  const attributes = { objectClass: 'inetOrgPerson', uid, cn: uid, sn: uid, userPassword: `${uid}-secret` };
  return entry(`uid=${uid},${base}`, { ...attributes, ...more });
}

/** Locks an account for ever after five wrong passwords. Give `lockout.entry` and `lockout.lines` to `Slapd.start`. */
export const lockout: { readonly entry: string; readonly lines: readonly string[] } = {
  entry: entry(`cn=policy,${suffix}`, {
    objectClass: ['device', 'pwdPolicy'],
    cn: 'policy',
    pwdAttribute: '2.5.4.35',
    pwdLockout: 'TRUE',
    pwdMaxFailure: '5',
    pwdMaxAge: '86400',
  }),
  lines: ['overlay ppolicy', `ppolicy_default "cn=policy,${suffix}"`],
};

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

  /** `more`: further lines for the database in slapd.conf. */
  static async start(
    folder: string,
    tls: { cert: string; key: string },
    entries: readonly string[],
    more: readonly string[] = [],
  ): Promise<Slapd> {
    mkdirSync(folder);
    const config = join(folder, 'slapd.conf');
    const lines = [
      ...['core', 'cosine', 'nis', 'inetorgperson'].map((name) => `include /etc/ldap/schema/${name}.schema`),

      // The flags of an account in Active Directory, and the time of its last change of password.
      "attributetype ( 1.2.840.113556.1.4.8 NAME 'userAccountControl' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 )",
      "attributetype ( 1.2.840.113556.1.4.96 NAME 'pwdLastSet' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 )",
      "attributetype ( 1.2.840.113556.1.4.159 NAME 'accountExpires' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27 )",
      // How FreeIPA marks a disabled account, and an expired one.
      "attributetype ( 2.16.840.1.113730.3.1.610 NAME 'nsAccountLock' SYNTAX 1.3.6.1.4.1.1466.115.121.1.15 )",
      "attributetype ( 2.16.840.1.113719.1.301.4.6.1 NAME 'krbPrincipalExpiration' SYNTAX 1.3.6.1.4.1.1466.115.121.1.24 )",
      'modulepath /usr/lib/ldap',
      'moduleload back_mdb',
      'moduleload ppolicy',
      'moduleload otp',
      'sasl-host localhost',
      `TLSCertificateFile ${tls.cert}`,
      `TLSCertificateKeyFile ${tls.key}`,
      // Like Active Directory, it accepts any name with an empty password.
      'allow bind_anon_dn',
      'database mdb',
      `suffix "${suffix}"`,
      `directory ${folder}`,
      'dbnosync',
      `rootdn "${account.bindDn}"`,
      `rootpw ${account.passcode}`,
      'access to attrs=userPassword by anonymous auth by * none',
      'access to * by * read',
      ...more,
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
    this.#run('ldappasswd', ['-s', password, dn]);
  }

  replace(dn: string, attribute: string, value: string): void {
    this.#run('ldapmodify', [], `dn: ${dn}\nchangetype: modify\nreplace: ${attribute}\n${attribute}: ${value}\n`);
  }

  removeValue(dn: string, attribute: string, value: string): void {
    this.#run('ldapmodify', [], `dn: ${dn}\nchangetype: modify\ndelete: ${attribute}\n${attribute}: ${value}\n`);
  }

  delete(dn: string): void {
    this.#run('ldapdelete', [dn]);
  }

  /** Returns the values of an attribute in all entries that `ldapsearch` finds. @throws if it refuses the filter */
  search(base: string, filter: string, attribute: string): string[] {
    const lines = this.#run('ldapsearch', ['-LLL', '-b', base, filter, attribute]).split('\n');
    return lines.filter((line) => line.startsWith(`${attribute}: `)).map((line) => line.slice(attribute.length + 2));
  }

  #run(program: string, args: readonly string[], input = ''): string {
    const login = ['-x', '-H', this.url, '-D', account.bindDn, '-w', account.passcode];
    return execFileSync(program, [...login, ...args], { encoding: 'utf8', stdio: 'pipe', input });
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
