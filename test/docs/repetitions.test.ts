/** Each procedure is in one page, so that a change cannot leave an outdated copy behind. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

const root = join(import.meta.dirname, '../..');
const read = (page: string): string => readFileSync(join(root, page), 'utf8');
const pages = [
  ...readdirSync(root),
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).map((name) => `docs/${name}`),
  'deploy/README.md',
].filter((name) => name.endsWith('.md'));

const codeBlock = /^ *```(\w*)\n(.*?)^ *```$/gms;
/** The README's summary of the benchmarks. */
const headlines = /^## Headline figures$.*?(?=^## )/ms;
/** A command of this length is a recipe by itself. Shorter ones, such as `lockstep status`, are part of many. */
const longCommand = 100;

/** Returns the parts that no other page may have: each block of commands, each pair of its commands, and long commands. */
function commandsIn(markdown: string): string[] {
  return [...markdown.matchAll(codeBlock)].flatMap(([, language = '', code = '']) => {
    if (!['', 'sh', 'bash'].includes(language)) return [];
    const lines = code
      .split('\n')
      .map((line) => line.replaceAll(/^\s*\$ |\s# .*/g, '').trim())
      .filter((line) => line !== '');
    const pairs = lines.flatMap((first, i) => lines.slice(i + 1).map((second) => `${first}\n${second}`));
    return [lines.join('\n'), ...pairs, ...lines.filter((line) => line.length >= longCommand)];
  });
}

function proseOf(markdown: string): string {
  return markdown.replaceAll(codeBlock, '').replaceAll(/`[^`\n]*`|\]\([^)]*\)/g, '');
}

/** Returns the numbers in a text, without versions and parts of names. */
function numbersIn(text: string): readonly string[] {
  return text.match(/(?<![\w.,:])\d+(?:,\d{3})*(?:\.\d+)?(?![.,]?\d|\w)/g) ?? [];
}

/** Returns each item that several pages have, with these pages. */
function findRepeated(itemsIn: (markdown: string) => readonly string[]): string[] {
  const places = new Map<string, string[]>();
  for (const page of pages) for (const item of new Set(itemsIn(read(page)))) places.getOrInsert(item, []).push(page);
  return [...places].filter(([, found]) => found.length > 1).map(([item, found]) => `${found.join(', ')}: ${item}`);
}

t.test('no two pages have the same commands: keep them in one, and link to it', (t) => {
  t.ok(commandsIn('```\n$ a  # note\nb\nc\n```').includes('a\nc'), 'prompts and comments hide no repetition');
  t.same(findRepeated(commandsIn), []);
  t.end();
});

t.test('the headline figures of README.md are in docs/reference/benchmarks.md', (t) => {
  const measured = new Set(numbersIn(read('docs/reference/benchmarks.md')));
  const [section = ''] = headlines.exec(read('README.md')) ?? [];
  const quoted = numbersIn(proseOf(section));
  t.ok(quoted.length > 0);
  t.same(
    quoted.filter((number) => !measured.has(number)),
    [],
  );
  t.end();
});

t.test('pages have no dates, except in examples, the status of a decision and the title of a version', (t) => {
  t.same(
    pages.filter((page) => /^(?!Status: |## [\d.]+ - [\d-]+$).*\b20\d\d-\d\d-\d\d\b/m.test(proseOf(read(page)))),
    [],
  );
  t.end();
});
