/** Checks the links between documents, the paths of documents in the sources, and the indexes of pages and decisions. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';

import { releasedAddresses } from './released-addresses.ts';

const root = join(import.meta.dirname, '../..');
const records = join(root, 'docs/internals/decisions');
const files = readdirSync(records)
  .filter((name) => /^\d{4}-.*\.md$/.test(name))
  .toSorted();

t.test('the index lists every decision record, once, in order, with its title and status', (t) => {
  const rows = readFileSync(join(records, 'README.md'), 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('| ['));
  const expected = files.map((file) => {
    const text = readFileSync(join(records, file), 'utf8');
    const title = /^# \d{4}: (.*)$/m.exec(text)?.[1] ?? `(no title in ${file})`;
    const status = /^Status: ([^,\n]*)/m.exec(text)?.[1] ?? `(no status in ${file})`;
    return `| [${file.slice(0, 4)}](${file}) | ${title} | ${status} |`;
  });
  t.same(rows, expected);
  t.ok(expected.length > 0);
  t.end();
});

t.test('decision records have unique numbers and their four parts', (t) => {
  t.equal(new Set(files.map((file) => file.slice(0, 4))).size, files.length);
  for (const file of files) {
    const text = readFileSync(join(records, file), 'utf8');
    const parts = [/^Status: \w/m, /^## Context$/m, /^## Decision$/m, /^## Rejected alternatives$/m];
    t.same(
      parts.filter((part) => !part.test(text)),
      [],
      file,
    );
  }
  t.end();
});

/** Returns the anchor that GitHub gives to a heading. */
function anchor(heading: string): string {
  const text = heading
    .replace(/`|\*|\[([^\]]*)\]\([^)]*\)/g, '$1')
    .trim()
    .toLowerCase();
  return text.replace(/[^\p{L}\p{N}\s_-]/gu, '').replace(/\s/g, '-');
}

function withoutCode(markdown: string): string {
  return markdown.replace(/^```.*?^```/gms, '').replace(/`[^`\n]*`/g, '');
}

/** Whether the file and the heading exist to which a link in the document leads. */
function exists(document: string, target: string): boolean {
  const [path = '', fragment] = target.split('#');
  const file = path === '' ? join(root, document) : join(root, dirname(document), path);
  if (!existsSync(file)) return false;
  if (fragment === undefined || !file.endsWith('.md')) return true;
  const headings = readFileSync(file, 'utf8')
    .replace(/^```.*?^```/gms, '')
    .matchAll(/^#+ (.*)$/gm);
  return [...headings].some(([, heading = '']) => anchor(heading) === fragment);
}

function deadLinks(document: string): readonly string[] {
  const markdown = withoutCode(readFileSync(join(root, document), 'utf8'));
  const targets = [...markdown.matchAll(/\]\(([^)\s]+)(?:\s"[^"]*")?\)/g)].map(([, target = '']) => target);
  return targets.filter((target) => !/^[a-z]+:/.test(target) && !exists(document, target));
}

const pages = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).filter((name) =>
  name.endsWith('.md'),
);

t.test('the targets of relative links in documents exist', (t) => {
  const documents = [
    ...readdirSync(root).filter((name) => name.endsWith('.md')),
    ...pages.map((name) => `docs/${name}`),
    'deploy/README.md',
    ...readdirSync(join(root, 'packages')).map((name) => `packages/${name}/README.md`),
  ];
  t.ok(documents.includes('CONTRIBUTING.md'));
  for (const document of documents) t.same(deadLinks(document), [], document);
  t.end();
});

t.test('docs/README.md links to every page for users', (t) => {
  const index = readFileSync(join(root, 'docs/README.md'), 'utf8');
  const expected = pages.filter((name) => name !== 'README.md' && !name.startsWith('internals/'));
  t.ok(expected.length > 30);
  t.same(
    expected.filter((name) => !index.includes(`](${name})`)),
    [],
  );
  t.end();
});

t.test('docs/internals/README.md links to every page of the internals', (t) => {
  const index = readFileSync(join(root, 'docs/internals/README.md'), 'utf8');
  const expected = pages.flatMap((name) => /^internals\/(?!README|decisions\/\d)(.*)/.exec(name)?.[1] ?? []);
  t.ok(expected.includes('decisions/README.md'));
  t.same(
    expected.filter((name) => !index.includes(`](${name})`)),
    [],
  );
  t.end();
});

/** Paths of the files below a folder, without compiled and installed ones. */
function sourcesIn(folder: string): readonly string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'build' || entry.name === 'node_modules' ? [] : sourcesIn(path);
    return /\.(?:tsx?|js|ya?ml|json|service)$/.test(entry.name) ? [path] : [];
  });
}

t.test('documents that sources and messages name exist', (t) => {
  const named = ['packages', 'scripts', 'test', 'deploy'].flatMap(sourcesIn).flatMap((source) => {
    const text = readFileSync(join(root, source), 'utf8');
    return [...text.matchAll(/\bdocs\/[\w/-]+\.md\b/g)].map(([path]) => ({ source, path }));
  });
  t.ok(named.length > 20);
  t.same(
    named.filter(({ path }) => !existsSync(join(root, path))),
    [],
  );
  t.end();
});

t.test('the pages and headings that released versions name still exist', (t) => {
  t.same(
    releasedAddresses.filter((address) => !exists('docs/README.md', address)),
    [],
  );
  t.end();
});
