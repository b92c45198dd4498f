/** Lets a test act as a transaction manager. A branch has a name, from which its xid is made. */
import { until } from '../harness/until.ts';
import { JavaException } from './java.ts';
import type { JavaMessage, JavaXaResource, JavaXid } from './jms-api.ts';
import type { JmsClient, JmsSession, Place } from './jms-client.ts';

export const atomikosFormat: number = Buffer.from('ATOM').readInt32BE();
export const narayanaFormat = 131_077;

/** The flags of `XAResource`. */
const flags = {
  none: 0,
  join: 0x20_00_00,
  startScan: 0x1_00_00_00,
  suspend: 0x2_00_00_00,
  success: 0x4_00_00_00,
  resume: 0x8_00_00_00,
  fail: 0x20_00_00_00,
} as const;

const codeNames: ReadonlyMap<number, string> = new Map([
  [0, 'XA_OK'],
  [3, 'XA_RDONLY'],
  [6, 'XA_HEURRB'],
  [7, 'XA_HEURCOM'],
  [-3, 'XAER_RMERR'],
  [-4, 'XAER_NOTA'],
  [-6, 'XAER_PROTO'],
  [-7, 'XAER_RMFAIL'],
]);

/** A manager treats all codes from `XA_RBBASE` to `XA_RBEND` alike. */
function nameOf(code: number): string {
  return code >= 100 && code <= 107 ? 'XA_RB' : (codeNames.get(code) ?? String(code));
}

interface JavaArrays {
  getLength(array: object): Promise<number>;
  get(array: object, index: number): Promise<JavaXid>;
}

/** `start` and `end` reject if they fail. The calls that decide a branch resolve with the name of XA's code. */
export class XaSession {
  readonly session: JmsSession;
  /** The format of its xids, which tells their manager. */
  format = 1;
  /** The text of the last XAException. */
  lastRefusal = '';
  readonly #resource: JavaXaResource;

  private constructor(session: JmsSession, resource: JavaXaResource) {
    this.session = session;
    this.#resource = resource;
  }

  /** The client needs the option `isXa`. */
  static async open(client: JmsClient): Promise<XaSession> {
    const session = await client.session('transacted');
    return new XaSession(session, await session.jms.getXAResource());
  }

  async start(branch: string, flag: 'none' | 'join' | 'resume' = 'none'): Promise<void> {
    await this.#resource.start(await this.#xidOf(branch), flags[flag]);
  }

  async end(branch: string, flag: 'success' | 'suspend' | 'fail' = 'success'): Promise<void> {
    await this.#resource.end(await this.#xidOf(branch), flags[flag]);
  }

  /** Does the work between `start` and `end`. */
  async within<T>(
    branch: string,
    work: (session: JmsSession) => Promise<T>,
    flag: 'none' | 'join' = 'none',
  ): Promise<T> {
    await this.start(branch, flag);
    const result = await work(this.session);
    await this.end(branch);
    return result;
  }

  async prepare(branch: string): Promise<string> {
    return this.#decide(branch, async (xid) => this.#resource.prepare(xid));
  }

  async commit(branch: string): Promise<string> {
    return this.#decide(branch, async (xid) => this.#resource.commit(xid, false));
  }

  async commitInOnePhase(branch: string): Promise<string> {
    return this.#decide(branch, async (xid) => this.#resource.commit(xid, true));
  }

  async rollback(branch: string): Promise<string> {
    return this.#decide(branch, async (xid) => this.#resource.rollback(xid));
  }

  async forget(branch: string): Promise<string> {
    return this.#decide(branch, async (xid) => this.#resource.forget(xid));
  }

  /** Resolves with the sorted names of the branches in doubt that begin with `prefix`. */
  async recover(prefix = ''): Promise<readonly string[]> {
    const { java } = this.session.client;
    const arrays = java.classNamed<JavaArrays>('java.lang.reflect.Array');
    const strings = java.classNamed<{ 'new'(bytes: object): Promise<string> }>('java.lang.String');
    const xids = await this.#resource.recover(flags.startScan);
    const names: string[] = [];
    for (let i = 0; i < (await arrays.getLength(xids)); i++)
      names.push(await strings.new(await (await arrays.get(xids, i)).getGlobalTransactionId()));
    return names.filter((name) => name.startsWith(prefix)).sort();
  }

  async isSameRM(other: XaSession): Promise<boolean> {
    return this.#resource.isSameRM(other.#resource);
  }

  async #decide(branch: string, call: (xid: JavaXid) => Promise<number | void>): Promise<string> {
    try {
      return nameOf((await call(await this.#xidOf(branch))) ?? 0);
    } catch (error) {
      if (!(error instanceof JavaException) || error.xaCode === 0) throw error;
      this.lastRefusal = error.message;
      return nameOf(error.xaCode);
    }
  }

  async #xidOf(branch: string): Promise<JavaXid> {
    const { java } = this.session.client;
    const xid = await java
      .classNamed<{ 'new'(): Promise<JavaXid> }>('org.apache.activemq.command.XATransactionId')
      .new();
    await Promise.all([
      xid.setFormatId(this.format),
      xid.setGlobalTransactionId({ type: 'bytes', value: btoa(branch) }),
      xid.setBranchQualifier({ type: 'bytes', value: btoa('\0\u00ff') }),
    ]);
    return xid;
  }
}

/** A connection consumer, such as an application server has for a message-driven bean. Its sessions get messages in turn. */
export class ServerSessions {
  readonly sessions: XaSession[] = [];
  #delivered: JavaMessage[] = [];

  static async open(client: JmsClient, from: Place, count: number): Promise<ServerSessions> {
    const server = new ServerSessions();
    for (let i = 0; i < count; i++) server.sessions.push(await XaSession.open(client));
    const sessions = server.sessions.map(({ session }) => session);
    for (const { jms } of sessions) await jms.setMessageListener((message) => server.#delivered.push(message));
    const pools = client.java.classNamed<{ 'new'(sessions: object): Promise<object> }>('lockstep.jms.SessionPool');
    const pool = await pools.new({ type: 'list', value: sessions.map(({ jms }) => jms) });
    await client.connection.createConnectionConsumer(await sessions[0]!.destination(from), null, pool, count);
    return server;
  }

  /** Resolves with the first of these sessions that has a message. */
  async ready(among: readonly XaSession[] = this.sessions): Promise<XaSession> {
    return until('a message for a server session', async () => {
      for (const one of among) if (await one.session.jms.hasUncomsumedMessages()) return one;
      return null;
    });
  }

  /** Resolves with the messages that the session has passed to its listener. */
  async run({ session }: XaSession): Promise<readonly JavaMessage[]> {
    this.#delivered = [];
    await session.jms.run();
    return this.#delivered;
  }
}
