import { RawClient } from './raw-client.ts';
import { until } from './until.ts';

/** An alarm in the answer of `/api/v1/alarms`. */
export interface SeenAlarm {
  readonly code: string;
  readonly severity: string;
  readonly about: string | null;
  readonly reason: string;
}

export interface AlarmSources {
  readonly stompPort: number;
  readonly adminPort: number;
  /** Everything that the node has logged. */
  readonly log: () => string;
}

export interface AlarmReport {
  /** The log line that reports the alarm. Default: a line with the alarm's code. */
  readonly raised?: RegExp;
  readonly resolved?: RegExp;
  /** False if there is no master, because only a master publishes advisories. */
  readonly isAdvised?: boolean;
}

/** Checks that a node reports its alarms everywhere: in the admin API, the metrics, the log and advisories. */
export class AlarmWatch {
  readonly #sources: AlarmSources;
  readonly #client: RawClient;

  private constructor(sources: AlarmSources, client: RawClient) {
    this.#sources = sources;
    this.#client = client;
  }

  static async at(sources: AlarmSources): Promise<AlarmWatch> {
    const client = await RawClient.connected(sources.stompPort);
    client.say('SUBSCRIBE\nid:alarms\ndestination:/topic/ActiveMQ.Advisory.Alarm\nreceipt:alarms\n\n\0');
    await client.receipt('alarms');
    return new AlarmWatch(sources, client);
  }

  /** Resolves when the alarm is reported everywhere. */
  async raised(code: string, { raised, isAdvised }: AlarmReport = {}): Promise<SeenAlarm> {
    const line = raised ?? new RegExp(`"alarm":"${code}".*"msg":"(?!resolved: )`);
    const alarm = await until(`${code} in the API`, () => this.#listed(code));
    await until(`${code} in the metrics`, () => this.#counted(alarm));
    await until(`${code} in the log`, () => line.test(this.#sources.log()));
    if (isAdvised !== false) await until(`the advisory of ${code}`, () => this.#advised(code, 'started'));
    return alarm;
  }

  /** Resolves when the end of the alarm is reported everywhere. */
  async resolved(code: string, { resolved, isAdvised }: AlarmReport = {}): Promise<void> {
    const line = resolved ?? new RegExp(`"alarm":"${code}".*"msg":"resolved: `);
    await this.absent(code);
    await until(`the end of ${code} in the metrics`, async () => !(await this.#metrics()).includes(`code="${code}"`));
    await until(`the end of ${code} in the log`, () => line.test(this.#sources.log()));
    if (isAdvised === false) return;
    await until(`the advisory that ${code} is over`, () => this.#advised(code, 'stopped'));
  }

  /**
   * Resolves when the node does not have the alarm. An advisory reports the alarm again only after the alarm has ended.
   */
  async absent(code: string): Promise<void> {
    await until(`the end of ${code} in the API`, async () => (await this.#listed(code)) === null);
  }

  close(): void {
    this.#client.drop();
  }

  async #listed(code: string): Promise<SeenAlarm | null> {
    const alarms = JSON.parse(await this.#ask('/api/v1/alarms')) as readonly SeenAlarm[];
    return alarms.find((one) => one.code === code) ?? null;
  }

  async #counted({ code, severity }: SeenAlarm): Promise<boolean> {
    return (await this.#metrics()).includes(`lockstep_alarms{code="${code}",severity="${severity}"} `);
  }

  #metrics(): Promise<string> {
    return this.#ask('/metrics');
  }

  #advised(code: string, event: 'started' | 'stopped'): boolean {
    return this.#client.frames.some(({ body }) => {
      const text = body.toString();
      return text.includes(`"code":"${code}"`) && text.includes(`"event":"${event}"`);
    });
  }

  async #ask(path: string): Promise<string> {
    const url = `http://127.0.0.1:${this.#sources.adminPort}${path}`;
    return (await fetch(url)).text();
  }
}
