/** Tests run the manual for operators from its pages. This file lists the exceptions, and gives all commands to the program's parser. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { checkUsage } from '@lockstep/cli/testing';

import { Guide } from '../harness/guide.ts';
import { blocksOf, commandsIn, inlineCodeOf, printed, printedBlock } from '../harness/manual.ts';

const output = 'It is an example of output.';

/** The code blocks that no test runs: the page, a text in the block, and the reason. */
const notRun: readonly (readonly [page: string, text: string, reason: string])[] = [
  ['reference/restores', 'has committed entries', output],
  ['operate/repair', 'cannot be applied', output],
  ['reference/restores', '"lockstep":"export"', output],
  ['operate/company-logins', 'ldap:', "It needs the company's directory. test/logins has its own."],
  ['operate/company-logins', 'oidc:', "It needs the company's issuer. test/logins has its own."],
  ['operate/company-logins', '/session/token', 'Its token is cut short.'],
  ['operate/message-counts', 'DESTROYED', output],
  ['operate/other-brokers', 'peer: activemq', 'It needs two other products. test/federation links to each of them.'],
  ['operate/running', '"msg":"ready"', output],
  ['operate/security', 'clientCertificates:', "It needs a proxy, and an authority for clients' certificates."],
  ['operate/security', 'operatorsOnly:', 'It is a line of the file of the production guide.'],
  ['operate/security', '"msg":"audit"', output],
  ['operate/settings', 'secret: lyon', 'It needs a second broker with TLS and users.'],
  ['operate/takeover', 'would take over', output],
  ['operate/site-return', 'would be imported', output],
];

const root = join(import.meta.dirname, '../..');

function pagesIn(folder: string): readonly string[] {
  const names = readdirSync(join(root, 'docs', folder)).filter((name) => name.endsWith('.md'));
  return names.map((name) => `${folder}/${name.slice(0, -'.md'.length)}`);
}

function sourcesIn(folder: string): readonly string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return /^(?:build|node_modules|\..*)$/.test(entry.name) ? [] : sourcesIn(path);
    return path.endsWith('.ts') ? [readFileSync(path, 'utf8')] : [];
  });
}

/** Returns each line that a test takes from a page, as `PAGE: LINE`. @throws Error if a page lacks what a test asks for */
function findUsedLines(): ReadonlySet<string> {
  const source = sourcesIn(join(root, 'test')).join('\n');
  const used = new Set<string>();
  const use = (page: string, code: string): void => {
    for (const line of commandsIn(code)) used.add(`${page}: ${line}`);
  };
  for (const [, call, page = '', text = ''] of source.matchAll(/\b(printed|printedBlock)\(\s*'(.+?)',\s*'(.+?)'/g))
    use(page, call === 'printed' ? printed(page, text) : printedBlock(page, text));
  // A test with a `Guide` checks that it leaves no block out.
  for (const [, page = '', heading] of source.matchAll(/new Guide\('docs\/(operate\/\S+)\.md'(?:, '(.+?)')?\)/g))
    for (const block of new Guide(`docs/${page}.md`, heading).rest) use(page, block);
  return used;
}

t.test('a test runs each code block for operators, unless this file has a reason', async (t) => {
  const used = findUsedLines();
  const unusedIn = (page: string, block: string): readonly string[] =>
    commandsIn(block)
      .map((line) => `${page}: ${line}`)
      .filter((line) => !used.has(line));
  const excused = new Set(notRun.map(([page, text]) => printedBlock(page, text)));
  const pages = [...pagesIn('operate'), 'start/production-cluster', 'start/containers', 'reference/restores'];
  const unused = pages.flatMap((page) =>
    blocksOf(page).flatMap((block) => (excused.has(block) ? [] : unusedIn(page, block))),
  );
  t.same(unused, [], 'run these lines in a chapter of test/package/year, or add their block to `notRun`');
  const outdated = notRun.filter(([page, text]) => unusedIn(page, printedBlock(page, text)).length === 0);
  t.same(outdated, [], 'no reason is outdated');
});

/** Returns the arguments of a command of the program, up to the first operator of the shell; null for any other code. */
function argumentsOf(code: string): readonly string[] | null {
  const [, rest] = /^(?:npx |pnpm |kubectl exec .* -- (?:env )?)?(?:[A-Z_]+=\S+ )*lockstep (.*)/.exec(code) ?? [];
  if (rest === undefined) return null;
  const words = rest.match(/(?:'[^']*'|"[^"]*"|\S)+/g)!;
  const end = words.findIndex((word) => /^[|&<>]/.test(word));
  return words.slice(0, end < 0 ? undefined : end).map((word) => word.replaceAll(/['"]/g, ''));
}

t.test('the parser tells wrong commands from mere names', async (t) => {
  t.equal(await checkUsage(['members', 'add'], true), null);
  t.match(await checkUsage(['members', 'add'], false), 'missing required argument');
  t.match(await checkUsage(['receive', '/topic/a'], true), 'missing required argument');
  t.match(await checkUsage(['purge', '--yes-please'], true), 'unknown option');
  t.type(await checkUsage(['members', 'expel'], true), 'string');
});

t.test('the program accepts each command in the sentences and blocks of the manual', async (t) => {
  const refused = [];
  let count = 0;
  const details = ['deliveries', 'overload', 'restores', 'time-zones'].map((name) => `reference/${name}`);
  for (const page of [...['start', 'clients', 'operate'].flatMap(pagesIn), ...details]) {
    const whole = blocksOf(page).flatMap(commandsIn);
    for (const code of new Set([...whole, ...inlineCodeOf(page)])) {
      const args = argumentsOf(code);
      if (args === null) continue;
      count++;
      const error = await checkUsage(args, !whole.includes(code));
      if (error !== null) refused.push(`${page}: ${code}: ${error}`);
    }
  }
  t.ok(count > 150, `${count} commands`);
  t.same(refused, []);
});
