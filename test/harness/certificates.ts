import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { generate } from 'selfsigned';

import { withLongElection } from './patient-settings.ts';

type AlternativeName = { readonly type: 2 | 6; readonly value: string } | { readonly type: 7; readonly ip: string };

/** Certificates stay valid when a test sets a clock back. */
const yesterday = (): Date => new Date(Date.now() - 24 * 3_600_000);

/** A certification authority for one test. */
export class Authority {
  readonly #key: string;
  readonly cert: string;
  /** If true, further certificates have only the extended key usage `serverAuth`. */
  certifiesOnlyServers = false;
  /** If true, further certificates have an empty subject, like those that cert-manager issues. */
  omitsSubjects = false;

  private constructor(key: string, cert: string) {
    this.#key = key;
    this.cert = cert;
  }

  static async create(name: string): Promise<Authority> {
    const made = await generate([{ name: 'commonName', value: name }], {
      keyType: 'ec',
      algorithm: 'sha256',
      notBeforeDate: yesterday(),
      extensions: [
        { name: 'basicConstraints', cA: true, critical: true },
        { name: 'keyUsage', keyCertSign: true, critical: true },
      ],
    });
    return new Authority(made.private, made.cert);
  }

  /** Writes a certificate, its key, this authority's certificate and a configuration that names them. Returns the path of the configuration. */
  async configure(directory: string, id: string, name: string = id): Promise<string> {
    await this.#write(directory, id, name, [{ type: 6, value: `lockstep://test/${name}` }]);
    const config = join(directory, `${id}.yaml`);
    await writeFile(config, withLongElection(`cluster: { tls: { cert: ${id}.crt, key: ${id}.key, ca: ${id}.ca } }`));
    return config;
  }

  /**
   * Writes the certificate files of a listener on loopback, which are also valid for the names in `hosts`, or those of
   * a client with that name. Returns their paths.
   */
  async certify(
    directory: string,
    name: string,
    ...hosts: readonly string[]
  ): Promise<{ cert: string; key: string; ca: string }> {
    const names = hosts.map((value) => ({ type: 2, value }) as const);
    await this.#write(directory, name, name, [{ type: 7, ip: '127.0.0.1' }, ...names]);
    const file = (kind: string): string => join(directory, `${name}.${kind}`);
    return { cert: file('crt'), key: file('key'), ca: file('ca') };
  }

  async #write(directory: string, id: string, name: string, altNames: AlternativeName[]): Promise<void> {
    const made = await generate(this.omitsSubjects ? [] : [{ name: 'commonName', value: name }], {
      keyType: 'ec',
      algorithm: 'sha256',
      notBeforeDate: yesterday(),
      ca: { key: this.#key, cert: this.cert },
      extensions: [
        { name: 'basicConstraints', cA: false },
        { name: 'keyUsage', digitalSignature: true, critical: true },
        { name: 'subjectAltName', altNames },
        ...(this.certifiesOnlyServers ? [{ name: 'extKeyUsage', serverAuth: true } as const] : []),
      ],
    });
    await writeFile(join(directory, `${id}.crt`), made.cert);
    await writeFile(join(directory, `${id}.key`), made.private);
    await writeFile(join(directory, `${id}.ca`), this.cert);
  }
}
