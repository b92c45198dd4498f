/** Compares the programs and configurations in `examples` with their quotations in docs/. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';

const root = join(import.meta.dirname, '../..');
const pages = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).filter((name) =>
  name.endsWith('.md'),
);

/** Matches a line that ends with a link to a file and a colon, and the following code block. */
const quotation = /\]\(([^()\s]*examples\/[^()\s]+)\):\n\n( *)```[^\n]*\n(.*?)^ *```$/gms;

const quotations = pages.flatMap((page) => {
  const text = readFileSync(join(root, 'docs', page), 'utf8');
  return [...text.matchAll(quotation)].map(([, path = '', indent = '', code = '']) => ({
    page,
    file: join('docs', dirname(page), path),
    code: code.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  }));
});

t.test('each quotation in docs/ is identical with its file', (t) => {
  t.ok(quotations.length >= 15);
  for (const { page, file, code } of quotations) {
    const text = existsSync(join(root, file)) ? readFileSync(join(root, file), 'utf8') : null;
    t.equal(code, text, `${file} in ${page}`);
  }
  t.end();
});

/** The files in examples/ that a page only links to, because a reader copies them as they are, with that page. */
const linked: Readonly<Record<string, string>> = {
  'examples/dotnet/Broker.cs': 'dotnet',
  'examples/go/broker/broker.go': 'go',
  'examples/javascript/rx-stomp-producer.js': 'rx-stomp',
  'examples/javascript/stompit-connect.js': 'stompit',
  'examples/perl/Broker.pm': 'perl',
  'examples/php/connect.php': 'php',
  'examples/python/broker.py': 'python',
  'examples/ruby/broker.rb': 'ruby',
};

t.test('the page of each library links to the files that it does not quote', (t) => {
  for (const [file, page] of Object.entries(linked))
    t.match(readFileSync(join(root, `docs/clients/${page}.md`), 'utf8'), `](../../${file})`, file);
  t.end();
});

t.test('docs/ quotes every other file in examples/, except those of whole applications', (t) => {
  const quoted = new Set([...quotations.map(({ file }) => file), ...Object.keys(linked)]);
  const files = readdirSync(join(root, 'examples'), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.parentPath.includes('node_modules'))
    .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1))
    .filter(
      (file) =>
        !/(?:package\.json|go\.(?:mod|sum))$/.test(file) && !/^examples\/(?:chat|jms|job-service|spring)\//.test(file),
    );
  t.same(
    files.filter((file) => !quoted.has(file)),
    [],
  );
  t.end();
});
