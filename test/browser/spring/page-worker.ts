/**
 * Makes a page of `examples/spring` a program like the other examples: it starts the application and a browser, types
 * its input into the page, and prints what the page shows. The argument is the page's script, in a copy of the folder.
 */
import { basename, dirname } from 'node:path';
import { createInterface } from 'node:readline';

import { until } from '../../harness/until.ts';
import { Chromium } from '../chromium.ts';
import { startApplication, submit } from './application.ts';

/** Runs before the page's scripts. An edited page prints with `console.log`, and reads `typedLines` instead of its form. */
const instruments = `
  const output = [];
  let onOutput = () => {};
  const print = (stream) => (text) => onOutput(output.push([stream, text]));
  console.log = print('stdout');
  console.error = print('stderr');
  addEventListener('error', ({ message }) => console.error(message));
  new MutationObserver((changes) => {
    for (const { addedNodes } of changes)
      for (const node of addedNodes) if (node.tagName === 'LI') console.log(node.textContent);
  }).observe(document, { childList: true, subtree: true });
  async function nextOutput() {
    if (output.length === 0) await new Promise((resolve) => (onOutput = resolve));
    return output.splice(0);
  }
  function typedLines() {
    return new ReadableStream({
      start: (lines) => document.forms[0].addEventListener('submit', (event) => {
        event.preventDefault();
        lines.enqueue(event.target.order.value);
      }),
    });
  }`;

// The test kills this program, and removes the copy with the browser's profile.
process.env['TMPDIR'] = process.cwd();
const script = process.argv[2]!;
const properties = {
  'spring.config.location': 'src/main/resources/application.properties',
  'spring.web.resources.static-locations': `file:${dirname(script)}/,file:${dirname(process.cwd())}/`,
};
const [application, chromium] = await Promise.all([
  startApplication(process.cwd(), properties, console.error),
  Chromium.start(),
]);
const page = await chromium.open(`${application.url}/${basename(script, '.js')}.html`, instruments);

let unanswered = 0;
async function printOutput(): Promise<never> {
  for (;;) {
    for (const [stream, text] of (await page.evaluate('nextOutput()')) as ['stdout' | 'stderr', string][]) {
      process[stream].write(`${text}\n`);
      if (stream === 'stdout') unanswered--;
    }
  }
}
void printOutput();

for await (const line of createInterface({ input: process.stdin })) {
  unanswered++;
  await submit(page, line);
}
await until('the page to show each line', () => unanswered === 0);
application.process.kill('SIGKILL');
await chromium.stop();
