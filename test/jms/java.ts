/** Calls Java objects in a JVM that has one version of ActiveMQ's client. `src/main/java` has the other side. */
import { spawn } from 'node:child_process';
import type { ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

import type { Test } from 'tap';

import { checkMavenBuild } from '../harness/maven.ts';

const project = import.meta.dirname;
/** The folder with the driver's classes and libraries. */
export const driverBuild: string = join(project, 'target');
const classes = join(driverBuild, 'classes');
export const libraryFolder = (name: string): string => join(driverBuild, 'lib', name);
const jarsIn = (folder: string): string => join(libraryFolder(folder), '*');
const debianJar = (name: string): string => `/usr/share/activemq/lib/${name}.jar`;
const javaxJars = ['geronimo-jms_1.1_spec', 'geronimo-j2ee-management-1.1-spec'].map(debianJar);

export const clientVersions = ['6', '5.19', '5.17'] as const;
/** 5.13 speaks OpenWire 11, and the others 10. */
export const olderClientVersions = ['5.13', '5.11', '5.9'] as const;
export type ClientVersion = (typeof clientVersions)[number] | (typeof olderClientVersions)[number];

const clientJars: Readonly<Record<ClientVersion, readonly string[]>> = {
  '6': [jarsIn('6')],
  '5.19': [jarsIn('5.19')],
  '5.17': [debianJar('activemq-client'), ...javaxJars],
  '5.13': [jarsIn('5.13'), ...javaxJars],
  '5.11': [jarsIn('5.11'), ...javaxJars],
  '5.9': [jarsIn('5.9'), ...javaxJars],
};

/** A value whose Java type JSON cannot tell. A plain number is an `int`, or a `long` if the method needs one. */
export type TypedValue =
  | { readonly type: 'byte' | 'short' | 'long' | 'float' | 'double' | 'char' | 'bytes'; readonly value: string }
  | { readonly type: 'list'; readonly value: readonly JavaValue[] }
  | { readonly type: 'map'; readonly value: Readonly<Record<string, JavaValue>> };
export type JavaValue = null | boolean | number | string | TypedValue;

export class JavaException extends Error {
  /** The `errorCode` of an `XAException`; 0 for other classes. */
  readonly xaCode: number;

  /** `name` is that of the class, without the package if it belongs to JMS. */
  constructor(className: string, message: string, xaCode: number) {
    super(message);
    this.xaCode = xaCode;
    this.name = className.replace(/^(?:javax|jakarta)\.jms\./, '');
  }
}

type Written =
  | null
  | boolean
  | number
  | string
  | { readonly type: 'object' | 'data'; readonly value: unknown }
  | { readonly type: 'exception'; readonly value: readonly [className: string, message: string, xaCode: number] };

type Line =
  | { readonly id: number; readonly result?: Written; readonly fault?: string }
  | { readonly callback: number; readonly result: Written };

/** The client looks up the name of its machine, and must ask no name server. */
export const ownHostsOption = '-Djdk.net.hosts.file=/etc/hosts';

export const commonJavaOptions: readonly string[] = [
  // It runs too briefly to gain from Java's optimising compiler.
  ...['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx512m'],
  ownHostsOption,
];

/** The options of a JVM that has this client and `libraries` on its class path. */
export function javaOptionsFor(version: ClientVersion, libraries: readonly string[] = []): readonly string[] {
  checkMavenBuild(project, 'target/classes/lockstep/jms/Driver.class', 'jms-driver');
  return [
    ...commonJavaOptions,
    '-Dslf4j.internal.verbosity=ERROR',
    `--class-path=${[classes, jarsIn('shared'), ...clientJars[version], ...libraries].join(delimiter)}`,
  ];
}

type JavaProcess = ChildProcessByStdio<Writable, Readable, Readable | null>;

function launchHere(args: readonly string[]): JavaProcess {
  return spawn('java', args, { stdio: ['pipe', 'pipe', 'inherit'] });
}

export interface JavaWishes {
  /** Further entries of the class path. */
  readonly libraries?: readonly string[];
  /** Further options of the JVM. */
  readonly options?: readonly string[];
  /** Runs `java` with these arguments. Default: on this machine. */
  readonly launch?: (args: readonly string[]) => JavaProcess;
}

/** Each method of a Java object returns a promise, which rejects with a `JavaException`. A function serves as a listener. */
export class Java {
  readonly #process: JavaProcess;
  readonly #waiting = new Map<number, (outcome: unknown) => void>();
  readonly #callbacks: ((value: unknown) => void)[] = [];
  readonly #ended: Promise<unknown>;
  #end: Error | null = null;
  #isKilled = false;
  #calls = 0;

  constructor(version: ClientVersion, { libraries = [], options = [], launch = launchHere }: JavaWishes = {}) {
    const args = [...javaOptionsFor(version, libraries), ...options, 'lockstep.jms.Driver'];
    this.#process = launch(args);
    // A call may come just after the JVM was killed. It fails when the process has closed.
    this.#process.stdin.on('error', () => undefined);
    createInterface({ input: this.#process.stdout }).on('line', (line) => {
      // A kill can cut the last line short.
      if (!this.#isKilled) this.#handle(JSON.parse(line) as Line);
    });
    this.#ended = once(this.#process, 'close').then(([code]) => {
      this.#end = new Error(`the JVM has ended with ${String(code)}`);
      for (const settle of this.#waiting.values()) settle(this.#end);
    });
  }

  /** The static methods of a class, and `new` for its constructors. */
  classNamed<T>(name: string): T {
    return this.#proxyOf({ type: 'class', value: name }) as T;
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process.kill(signal);
  }

  /** Ends the JVM without closing its connections. */
  async kill(): Promise<void> {
    this.#isKilled = true;
    this.#process.kill('SIGKILL');
    await this.#ended;
  }

  #proxyOf(target: object): object {
    const get = (_: object, method: string | symbol): unknown => {
      // A promise must not take the proxy for another promise.
      if (typeof method === 'symbol' || method === 'then') return undefined;
      return method === 'toJSON' ? () => target : async (...args: unknown[]) => this.#call(target, method, args);
    };
    return new Proxy({}, { get });
  }

  async #call(target: object, method: string, args: readonly unknown[]): Promise<unknown> {
    if (this.#end !== null) throw this.#end;
    const id = ++this.#calls;
    const written = args.map((one) =>
      typeof one === 'function' ? { type: 'callback', value: this.#callbacks.push(one as () => void) - 1 } : one,
    );
    this.#process.stdin.write(`${JSON.stringify({ id, target, method, arguments: written })}\n`);
    const outcome = await new Promise((resolve) => this.#waiting.set(id, resolve));
    if (outcome instanceof Error) throw outcome;
    return outcome;
  }

  #handle(line: Line): void {
    if ('callback' in line) return this.#callbacks[line.callback]!(this.#read(line.result));
    const { id, result = null, fault } = line;
    this.#waiting.get(id)!(fault === undefined ? this.#read(result) : new Error(`the call is faulty: ${fault}`));
    this.#waiting.delete(id);
  }

  #read(written: Written): unknown {
    if (written === null || typeof written !== 'object') return written;
    if (written.type === 'exception') return new JavaException(...written.value);
    return written.type === 'data' ? written.value : this.#proxyOf(written);
  }
}

/** The JVM ends with the test. */
export function startJava(t: Pick<Test, 'teardown'>, version: ClientVersion, wishes: JavaWishes = {}): Java {
  const java = new Java(version, wishes);
  t.teardown(async () => java.kill());
  return java;
}
