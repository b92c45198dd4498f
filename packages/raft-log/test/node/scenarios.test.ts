import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { Scenario } from './scenario.ts';

const folder = fileURLToPath(new URL('scenarios/', import.meta.url));
const update = process.env['UPDATE'] === '1';

/** Runs the commands of a scenario. Returns its text with the actual output. */
function runScenario(text: string): string {
  const scenario = new Scenario();
  const blocks = text.trim().split(/\n\n+/);
  return blocks
    .map((block) => {
      if (!block.includes('----')) return `${block}\n`;
      const commands = block.slice(0, block.indexOf('----')).trimEnd();
      const output = commands.split('\n').map((line) => (line.startsWith('#') ? '' : scenario.command(line)));
      return `${commands}\n----\n${output.join('')}`;
    })
    .join('\n');
}

for (const file of readdirSync(folder).filter((name) => name.endsWith('.txt'))) {
  t.test(basename(file, '.txt').replaceAll('-', ' '), (t) => {
    const expected = readFileSync(`${folder}${file}`, 'utf8');
    const actual = runScenario(expected);
    if (update) writeFileSync(`${folder}${file}`, actual);
    t.equal(actual, update ? actual : expected);
    t.end();
  });
}
