import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { checkMavenBuild } from '../../harness/maven.ts';
import type { Page } from '../chromium.ts';

const folder = join(import.meta.dirname, '../../../examples/spring');
const jar = join(folder, 'target/orders.jar');

/** The running application of `examples/spring`. */
export interface Application {
  readonly url: string;
  readonly process: ChildProcess;
}

/** Resolves when the application serves its pages. Its temporary files go into `directory`, and `onLine` gets its log. */
export async function startApplication(
  directory: string,
  properties: Readonly<Record<string, string>>,
  onLine: (line: string) => void,
): Promise<Application> {
  checkMavenBuild(folder, 'target/orders.jar', 'spring');
  // It runs too briefly to gain from Java's optimising compiler.
  const java = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', `-Djava.io.tmpdir=${directory}`, '-jar', jar];
  const flags = Object.entries({ 'server.port': '0', ...properties }).map(([name, value]) => `--${name}=${value}`);
  const child = spawn('java', [...java, ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
  return new Promise((resolve, reject) => {
    createInterface({ input: child.stdout }).on('line', (line) => {
      onLine(line);
      const [, port] = /Tomcat started on port (\d+)/.exec(line) ?? [];
      if (port !== undefined) resolve({ url: `http://127.0.0.1:${port}`, process: child });
    });
    child.once('error', reject);
    child.once('exit', (code) => reject(new Error(`the application has ended with ${code}`)));
  });
}

/** Fills in the form of `producer.html`, and sends it. */
export async function submit(page: Page, order: string): Promise<void> {
  await page.evaluate(`document.forms[0].order.value = ${JSON.stringify(order)}; document.forms[0].requestSubmit()`);
}

/** Returns the items of a page's list. */
export async function shownBy(page: Page): Promise<readonly string[]> {
  return (await page.evaluate("[...document.querySelectorAll('li')].map((item) => item.textContent)")) as string[];
}
