import { PermissionRules } from '@lockstep/security';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import { convertActiveMqAccess } from '../src/activemq/access.ts';
import { readBeans } from '../src/activemq/beans.ts';
import { InputFiles } from '../src/input-files.ts';
import { covers, toFirstMatch } from '../src/patterns.ts';
import { NameSet } from '../src/rabbitmq/name-set.ts';
import { Report } from '../src/report.ts';

const extend = (names: readonly string[]): string[] =>
  names.flatMap((name) => ['a', 'b', 'ab'].map((level) => `${name}.${level}`));
const names = [['a', 'b', 'ab']].flatMap((one) => [...one, ...extend(one), ...extend(extend(one))]);
const subscriptions = ['>', '*', 'a.*', '*.a', '*.*', 'b.>', '*.b.>', 'a.*.b', '*.a.*'];

t.test("the converted permissions decide every case as ActiveMQ's sum of entries does", async () => {
  const pattern = fc.tuple(
    fc.array(fc.constantFrom('a', 'b', '*'), { maxLength: 2 }),
    fc.constantFrom('a', 'b', '*', '>'),
  );
  const groups = fc.subarray(['x', 'y', 'z']);
  const entry = fc.record({
    queue: pattern.map((levels) => levels.flat().join('.')),
    read: groups,
    write: groups,
    admin: groups,
  });
  const matches = (queue: string, name: string): boolean =>
    new RegExp(`^${`.${queue}`.replaceAll('.', '\\.').replaceAll('*', '\\w+').replace('\\.>', '(\\..+)?')}$`).test(
      `.${name}`,
    );
  const property = fc.property(fc.array(entry, { maxLength: 7 }), groups, (entries, own) => {
    const elements = entries.map(
      (one) =>
        `<authorizationEntry ${Object.entries(one)
          .map(([key, value]) => `${key}="${String(value)}"`)
          .join(' ')}/>`,
    );
    const text = `<broker><plugins><authorizationPlugin><authorizationMap>${elements.join('')}</authorizationMap></authorizationPlugin></plugins></broker>`;
    const [xml, report] = [{ path: '', name: '', text }, new Report()];
    const broker = readBeans(xml, { report, placeholders: new Map() }).children[0]!;
    const { permissions } = convertActiveMqAccess(broker, [], { xml, report, files: new InputFiles([]) })!;
    const rules = new PermissionRules(
      permissions.map((one) => ({ read: [], write: [], admin: [], create: null, ...one })),
    );
    const who = { user: 'ann', groups: own };
    const readable = entries.filter(({ read }) => read.some((group) => own.includes(group)));
    const decidesPatterns = subscriptions.every((wanted) =>
      rules.grants(who, 'read', `/queue/${wanted}`)
        ? names.every((name) => !matches(wanted, name) || readable.some(({ queue }) => matches(queue, name)))
        : !readable.some(({ queue }) => covers(`/queue/${queue}`, `/queue/${wanted}`)),
    );
    return (
      decidesPatterns &&
      names.every((name) => {
        const has = (key: 'read' | 'write' | 'admin'): boolean =>
          entries.some((one) => matches(one.queue, name) && one[key].some((group) => own.includes(group)));
        return (['read', 'write'] as const).every((action) =>
          [true, false].every(
            (exists) =>
              (rules.missingPermission(who, action, `/queue/${name}`, () => exists) === null) ===
              (has(action) && (exists || has('admin'))),
          ),
        );
      })
    );
  });
  await fc.assert(property, { numRuns: 200 });
});

t.test('the patterns of a regular expression match nothing else, and everything if they are exact', async () => {
  const part = fc.constantFrom(
    'a',
    'b',
    '\\.',
    '\\.',
    '.',
    '.*',
    '.+',
    '[^.]+',
    '(a|b)',
    'a?',
    'b+',
    '|',
    '|^',
    '$',
    '\\w',
    '[ab]',
    '[a-b.]{1,2}',
    '[^a]',
  );
  const text = fc.array(part, { maxLength: 5 }).map((parts) => parts.join(''));
  const expression = fc.oneof(
    text,
    text.map((one) => `^${one}`),
    text.map((one) => `^(?!${one}).*`),
  );
  const property = fc.property(expression, (source) => {
    const set = new NameSet(source, '/queue/');
    const list = toFirstMatch(set.patterns, (pattern) => (set.covers(pattern) ? { isIn: true } : {}));
    return names.every((name) => {
      const [isIn, isMatched] = [
        list.find(({ match }) => covers(match, `/queue/${name}`))?.isIn === true,
        new RegExp(source).test(name),
      ];
      return set.isExact ? isIn === isMatched : isMatched || !isIn;
    });
  });
  // Its patterns overlap in thousands of ways.
  const examples: [string][] = [['[a-b.]{1,2}(a|b)[a-b.]{1,2}']];
  await fc.assert(property, { numRuns: 2000, examples });
});
