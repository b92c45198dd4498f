import { readFile } from 'node:fs/promises';

import type { Clock, Timer } from '@lockstep/kernel';
import type { AlarmCondition } from '@lockstep/node';

import type { CertificateFile } from './certificate-alarms.ts';

const readIntervalMs = 2000;
/**
 * The delay of the alarm about changed files that cannot be used. A renewal writes the certificate and its key one
 * after the other, and is expected to finish within this time.
 */
const replacementMs = 60_000;

export interface RenewedCertificates {
  /** The certificates in force. */
  readonly certificates: readonly CertificateFile[];
  /** Puts the files of a section of the configuration in force. @throws CommandError if they cannot be used */
  renewCertificates(section: string, nowMs: number): Promise<void>;
}

/** The section of the configuration that names the file, such as `cluster.tls`. */
export function sectionOf({ about }: CertificateFile): string {
  return about.replace(/\.ca$/, '');
}

/**
 * Renews certificates whose files have changed. It compares their contents, because notifications of the file system
 * miss the symbolic links that Kubernetes and certbot exchange.
 */
export class CertificateWatch {
  readonly #clock: Pick<Clock, 'setTimer' | 'wallMs'>;
  readonly #renewed: RenewedCertificates;
  #timer: Timer | null = null;
  /** The contents of the files that differed at the last reading, by section. */
  #changed: ReadonlyMap<string, string> = new Map();
  #alarms: readonly AlarmCondition[] = [];

  constructor(clock: Pick<Clock, 'setTimer' | 'wallMs'>, renewed: RenewedCertificates) {
    this.#clock = clock;
    this.#renewed = renewed;
  }

  /** One for each section whose changed files cannot be used. */
  get alarms(): readonly AlarmCondition[] {
    return this.#alarms;
  }

  start(): void {
    this.#timer = this.#clock.setTimer(readIntervalMs, () => void this.#check());
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  async #check(): Promise<void> {
    const files = this.#renewed.certificates;
    const changed = new Map<string, string>();
    for (const file of files) {
      const section = sectionOf(file);
      for (const inForce of file.key === undefined ? [file] : [file, file.key]) {
        // A file that is gone has changed too, because the next start needs it.
        const pem = await readFile(inForce.path).catch(() => Buffer.alloc(0));
        if (!pem.equals(inForce.pem)) changed.set(section, (changed.get(section) ?? '') + pem.toString('latin1'));
      }
    }
    if (this.#timer === null) return;
    // If a reload has replaced the files in force during the reads, the comparison is outdated.
    if (files === this.#renewed.certificates) {
      // A chain that is still being written can look whole, so two readings must agree.
      const settled = [...changed].filter(([section, text]) => this.#changed.get(section) === text);
      const alarms: AlarmCondition[] = [];
      for (const [section] of settled) alarms.push(...(await this.#renew(section)));
      this.#alarms = alarms;
      this.#changed = changed;
    }
    if (this.#timer !== null) this.start();
  }

  async #renew(section: string): Promise<readonly AlarmCondition[]> {
    try {
      await this.#renewed.renewCertificates(section, this.#clock.wallMs());
      return [];
    } catch (error) {
      // The files in force still work, so even an unexpected error of OpenSSL or Node.js must not end the node.
      return [
        {
          code: 'reload-refused',
          severity: 'warning',
          about: section,
          reason: `the files of \`${section}\` have changed, but the node keeps the earlier ones: ${(error as Error).message}`,
          remedy: 'correct the files; the node may not start again with them',
          afterMs: replacementMs,
        },
      ];
    }
  }
}
