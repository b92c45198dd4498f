/** Drives the applications in `src/main/java`, each of which uses one framework. */
import { join } from 'node:path';

import type { Test } from 'tap';

import { checkMavenBuild } from '../../harness/maven.ts';
import { Java } from '../java.ts';
import { failoverUriOf, openWireUriOf } from '../jms-cluster.ts';
import type { ProcessCluster, ProcessNode } from '../../harness/process-cluster.ts';

const project = import.meta.dirname;

/** See `Application.java`. */
interface JavaApplication {
  submit(job: string): Promise<void>;
  takeResult(): Promise<string | null>;
  request(text: string): Promise<string | null>;
  stop(): Promise<void>;
}

type Starters = Record<string, (name: string, clientUri: string, serverUri: string) => Promise<JavaApplication>>;

const starters = [
  { name: 'pool', className: 'Templates', method: 'withPool' },
  { name: 'template', className: 'Templates', method: 'withoutPool' },
  { name: 'camel', className: 'Routes', method: 'withCamel' },
] as const;

/** The JVM ends with the test. */
export function startFrameworks(t: Pick<Test, 'teardown'>): Java {
  checkMavenBuild(project, 'target/classes/lockstep/frameworks/Application.class', 'jms-frameworks');
  const java = new Java('6', { libraries: [join(project, 'target/classes'), join(project, 'target/dependency/*')] });
  t.teardown(async () => java.kill());
  return java;
}

/** One application, and the jobs and requests that the test has given it. */
export class Traffic {
  readonly name: string;
  /** Each round has one job, and at most one request. */
  rounds = 0;
  /** The requests that got a wrong reply, or none. */
  readonly unanswered: string[] = [];
  readonly #application: JavaApplication;
  #pendingJobs: string[] = [];

  private constructor(name: string, application: JavaApplication) {
    this.name = name;
    this.#application = application;
  }

  /** The nodes that the clients and the servers of new applications try first. */
  static async firstNodesOf(cluster: ProcessCluster): Promise<Readonly<Record<'client' | 'server', ProcessNode>>> {
    const server = await cluster.connected();
    return { client: cluster.nodes.find((node) => node !== server)!, server };
  }

  static async startAll(java: Java, cluster: ProcessCluster): Promise<readonly Traffic[]> {
    const first = await Traffic.firstNodesOf(cluster);
    const uriFrom = (node: ProcessNode): string =>
      failoverUriOf([node, ...cluster.nodes.filter((other) => other !== node)].map(openWireUriOf));
    return Promise.all(
      starters.map(async ({ name, className, method }) => {
        const start = java.classNamed<Starters>(`lockstep.frameworks.${className}`)[method]!;
        return new Traffic(name, await start(name, uriFrom(first.client), uriFrom(first.server)));
      }),
    );
  }

  async playRound(hasRequest = true): Promise<void> {
    const job = `job ${this.rounds}`;
    await Promise.all([this.#application.submit(job), hasRequest ? this.#request(`request ${this.rounds}`) : null]);
    this.#pendingJobs.push(job);
    this.rounds++;
  }

  async #request(text: string): Promise<void> {
    if ((await this.#application.request(text)) !== text.toUpperCase()) this.unanswered.push(text);
  }

  /** Takes one result for each job since the last call. Both lists are sorted. */
  async takeResults(): Promise<Record<'jobs' | 'results', readonly string[]>> {
    const jobs = this.#pendingJobs.toSorted();
    this.#pendingJobs = [];
    const results: string[] = [];
    while (results.length < jobs.length) {
      const result = await this.#application.takeResult();
      if (result === null) break;
      results.push(result);
    }
    return { jobs, results: results.toSorted() };
  }

  async stop(): Promise<void> {
    await this.#application.stop();
  }
}
