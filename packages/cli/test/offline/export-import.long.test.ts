import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { settingsCommand } from '@lockstep/core';
import { NodeDisk } from '@lockstep/platform';

import { SingleMemberLog } from '../../src/offline/single-member-log.ts';
import { lockstep } from '../lockstep.ts';
import { started } from '../program.ts';
import { makeData, makeImport, expectedMessages, exportedMessages } from './data.ts';

const base64 = (bytes: readonly number[]): string => Buffer.from(bytes).toString('base64');

/** Messages in the order of an export: by queue. */
const lines: readonly object[] = [
  {
    queue: '/queue/ActiveMQ.DLQ',
    timestamp: 1_790_000_000_000,
    deliveries: 6,
    deadLetter: { reason: 'max-deliveries', originalDestination: '/queue/ü' },
    envelope: 6,
    headers: 'k:v\nexpires:5\n',
    body: 'dead',
  },
  {
    queue: '/queue/a',
    timestamp: 0,
    deliveries: 8191,
    envelope: 255,
    headersBase64: base64([255, 10]),
    body: '\uFEFF"\\\n\0\u2028\r',
  },
  {
    queue: '/queue/ü',
    timestamp: 1,
    deliveries: 1,
    envelope: 0,
    headers: 'a:b\n',
    bodyBase64: base64([0xc0, 0, 1, 0xff]),
  },
  {
    queue: '/queue/a',
    timestamp: 1_790_000_000_001,
    envelope: 2,
    attributes: { priority: 9, schedule: { delayMs: 0, periodMs: 1, repeat: 2, cron: '* * * * *' } },
    headers: '',
    body: '',
  },
];

const exportHead = { lockstep: 'export', version: 1, broker: 'paris' };

function fileOf(of: readonly object[], head: object = exportHead, bindings: readonly object[] = []): string {
  const text = [head, ...bindings, ...of].map((line) => `${JSON.stringify(line)}\n`).join('');
  const sha256 = createHash('sha256').update(text).digest('hex');
  return `${text}${JSON.stringify({ lockstep: 'end', messages: of.length, sha256 })}\n`;
}

t.test('an export that is imported and exported again is identical', async (t) => {
  const directory = t.testdir({ 'in.jsonl': fileOf(lines) });
  const data = join(directory, 'data');
  const args = ['import', data, join(directory, 'in.jsonl'), '--broker', 'paris', '--node', 'n1'];
  t.match(await lockstep(args), { code: 0, stdout: /^4 messages imported into / });
  t.match(await lockstep(['export', data, join(directory, 'out.jsonl')]), {
    code: 0,
    stdout: /^4 messages written to /,
  });
  t.equal(readFileSync(join(directory, 'out.jsonl'), 'utf8'), fileOf(lines));
  t.match(JSON.parse((await lockstep(['verify', data, '--json'])).stdout), {
    ok: true,
    broker: 'paris',
    node: 'n1',
    messages: 4,
  });
});

t.test('the clients of a broker receive messages that were imported from another broker', async (t) => {
  const made = await makeData(t, '64KiB');
  const file = `${made.data}.jsonl`;
  t.equal((await lockstep(['export', made.data, file])).code, 0);
  const data = `${made.data}-new`;
  t.equal((await lockstep(['import', data, file])).code, 0);
  t.equal((await lockstep(['export', data, `${file}-2`])).code, 0);
  t.ok(readFileSync(file).equals(readFileSync(`${file}-2`)));
  const node = started(['start', '--data', data, '--stomp', '0']);
  const uri = `tcp://${String((await node.serving())['stomp'])}`;
  const got = await lockstep(['receive', uri, '/queue/a', '--count', String(made.waiting.length)]);
  node.child.kill('SIGTERM');
  await node.ended;
  t.same(got.stdout.trimEnd().split('\n'), made.waiting);

  t.match(await lockstep(['import', data, file, '--json']), { code: 0, stdout: /"messages":381/ });
  t.same(
    await exportedMessages(t, data),
    [...expectedMessages(made).slice(0, -1), ...expectedMessages(made).slice(-1), ...expectedMessages(made).slice(-1)],
    'the import into existing data adds the messages',
  );
});

t.test('durable subscriptions are exported and imported with their messages', async (t) => {
  const binding = {
    lockstep: 'binding',
    queue: '/dsub/c.n',
    topic: '/topic/a.>',
    selector: 'x = 1',
    notFrom: '',
    owner: 'ann',
  };
  const message = { queue: '/dsub/c.n', topic: '/topic/a.b', timestamp: 1, envelope: 2, headers: 'k:v\n', body: 'm' };
  const directory = t.testdir({ 'in.jsonl': fileOf([message], exportHead, [binding]) });
  const data = join(directory, 'data');
  const args = ['import', data, join(directory, 'in.jsonl'), '--broker', 'paris'];
  t.match(await lockstep(args), { code: 0 });
  t.equal((await lockstep(['export', data, join(directory, 'out.jsonl')])).code, 0);
  t.equal(readFileSync(join(directory, 'out.jsonl'), 'utf8'), fileOf([message], exportHead, [binding]));
  const topic = '/topic/b';
  const others = fileOf([{ ...message, topic }], exportHead, [{ ...binding, topic }]);
  writeFileSync(join(directory, 'other.jsonl'), others);
  t.match(await lockstep(['import', data, join(directory, 'other.jsonl')]), {
    code: 1,
    stderr: /\/dsub\/c\.n already exists/,
  });
});

t.test('an import into one queue takes the messages of all queues as ordinary ones', async (t) => {
  const binding = { lockstep: 'binding', queue: '/dsub/c.n', topic: '/topic/a', selector: '', notFrom: '' };
  const ofTopic = { queue: '/dsub/c.n', topic: '/topic/a', timestamp: 1, envelope: 2, headers: 'k:v\n', body: 'm' };
  const directory = t.testdir({ 'in.jsonl': fileOf([...lines, ofTopic], exportHead, [binding]) });
  const data = join(directory, 'data');
  const args = ['import', data, join(directory, 'in.jsonl'), '--broker', 'paris', '--queue', 'restored'];
  t.match(await lockstep(args), { code: 0, stdout: /^5 messages imported into \/queue\/restored of \// });
  t.equal((await lockstep(['export', data, join(directory, 'out.jsonl')])).code, 0);
  const [dead, a, b, scheduled] = lines.map((line) => ({ ...line, queue: '/queue/restored' }));
  // A message that is scheduled waits apart from the queue.
  const expected = [dead, a, b, { ...ofTopic, queue: '/queue/restored' }, scheduled].map((line) => {
    const kept = Object.entries(line!).filter(([name]) => !['topic', 'deliveries', 'deadLetter'].includes(name));
    return Object.fromEntries(kept);
  });
  t.equal(readFileSync(join(directory, 'out.jsonl'), 'utf8'), fileOf(expected));
});

t.test('an interrupted import adds no messages and can be repeated', async (t) => {
  const directory = t.testdir({ 'in.jsonl': fileOf(lines) });
  const data = join(directory, 'data');
  const args = ['import', data, join(directory, 'in.jsonl')];
  t.equal((await lockstep(['import', data, join(directory, 'none.jsonl')])).code, 2);
  t.notOk(existsSync(data));
  writeFileSync(join(directory, 'empty.jsonl'), fileOf([]));
  t.equal((await lockstep(['import', data, join(directory, 'empty.jsonl')])).code, 0);
  const log = await SingleMemberLog.open(new NodeDisk(data), { broker: 'lockstep', node: 'a' });
  const imports = await log.openImports({});
  const text = fileOf(lines).split('\n').slice(0, 3).join('\n');
  t.match(await imports.take({ id: 'interrupted', number: 0, text, last: false }), { done: true, messages: 2 });
  imports.close();
  await log.close();
  t.same(await exportedMessages(t, data), []);
  t.equal((await lockstep(args)).code, 0);
  t.equal((await exportedMessages(t, data)).length, 4);
});

t.test('an import displaces no newer message under the policies of the stopped node', async (t) => {
  const destinations = [
    { match: '/topic/>', retain: 1 },
    { match: '/queue/last', maxMessages: 3, whenFull: 'drop-oldest' },
  ];
  const binding = { lockstep: 'binding', queue: '/retained/p', topic: '/topic/p', selector: '', notFrom: '' };
  const fileAt = (timestamp: number, bodies: readonly string[]): string => {
    const messages = [{ queue: binding.queue, topic: binding.topic }, { queue: '/queue/last' }].flatMap((place) =>
      bodies.map((body) => ({ ...place, timestamp, envelope: 2, headers: '', body })),
    );
    return fileOf(messages, { ...exportHead, settings: { destinations } }, [binding]);
  };
  const directory = t.testdir({ new: fileAt(2000, ['new']), old: fileAt(1000, ['1', '2', '3']) });
  const data = join(directory, 'data');
  t.match(await lockstep(['import', data, join(directory, 'new'), '--settings']), { code: 0 });
  t.match(await lockstep(['import', data, join(directory, 'old')]), {
    stdout: /^2 messages imported/,
    stderr:
      /the limit of \/topic\/p \(retain: 1\) has kept out 3 messages[^]*left out: 4 messages that would displace newer ones/,
  });
  await lockstep(['export', data, join(directory, 'out')]);
  const bodies = readFileSync(join(directory, 'out'), 'utf8').match(/(?<="body":")\w+/g);
  t.same(bodies?.toSorted(), ['2', '3', 'new', 'new']);
});

t.test('an import passes the maxBytes of a virtual host, and says so', async (t) => {
  const virtualHosts = [{ name: 'lab', maxBytes: '1KiB' }, { name: 'shop', maxBytes: '1MiB' }, { name: 'blog' }];
  const messages = virtualHosts.map(({ name }) => ({ host: name, ...lines[0], body: 'x'.repeat(2000) }));
  const directory = t.testdir({ file: fileOf(messages, { ...exportHead, version: 2, settings: { virtualHosts } }) });
  t.match(await lockstep(['import', join(directory, 'data'), join(directory, 'file'), '--settings']), {
    code: 0,
    stdout: /^3 messages and the settings imported/,
    stderr: /^virtual host lab has .*, more than its maxBytes of .*\n$/,
  });
});

t.test('messages of a virtual host that is missing or being removed are refused', async (t) => {
  const fileFor = (host: string): string => fileOf([lines[1]!, { host, ...lines[1] }], { ...exportHead, version: 2 });
  const directory = t.testdir({ shop: fileFor('shop'), blog: fileFor('blog'), lab: fileFor('lab') });
  const document = JSON.stringify({ virtualHosts: [{ name: 'lab' }] });
  const removal = settingsCommand({ revision: 1, atMs: 0, author: '', changes: '', document }, ['shop']);
  const { data } = await makeImport(directory, [removal]);
  const load = (host: string) => lockstep(['import', data, join(directory, host)]);
  t.match(await load('shop'), { code: 1, stderr: /nothing was imported: the virtual host shop is being removed/ });
  t.match(await load('blog'), { code: 1, stderr: /nothing was imported: .*blog/ });
  t.equal((await exportedMessages(t, data)).length, 10);
  t.match(await load('lab'), { code: 0, stdout: /^2 messages imported/ });
  const withoutLab = join(directory, 'settings');
  writeFileSync(withoutLab, fileOf([], { ...exportHead, settings: { virtualHosts: [{ name: 'blog' }] } }));
  t.match(await lockstep(['import', data, withoutLab, '--settings']), {
    code: 1,
    stderr: /remove virtual host lab, which has 1 message: nothing was imported/,
  });
});

t.test('a message that waits for this very broker is refused', async (t) => {
  const directory = t.testdir({ file: fileOf([{ ...lines[1], queue: '/topic/t', forLinks: ['hub'] }]) });
  const result = await lockstep(['import', join(directory, 'data'), join(directory, 'file'), '--broker', 'hub']);
  t.match(result, { code: 1, stderr: /nothing was imported: .*\/topic\/t waits for .*into the running broker/ });
});

t.test('an export that an editor has saved again can be imported', async (t) => {
  const whole = fileOf(lines);
  const windows = `\uFEFF${whole.replaceAll('\n', '\r\n')}`;
  const saved: readonly (readonly [string, string | Buffer])[] = [
    ['with a byte-order mark', `\uFEFF${whole}`],
    ['with the line ends of Windows', windows],
    ['with blank lines', `\n${whole.replace('\n', '\n\n')}\n\r\n`],
    ['without its last line end', whole.slice(0, -1)],
    ['in UTF-16', Buffer.from(windows, 'utf16le')],
  ];
  const directory = t.testdir({});
  for (const [i, [what, content]] of saved.entries()) {
    const [file, data, out] = ['in', 'data', 'out'].map((name) => join(directory, `${name}-${i}`)) as [
      string,
      string,
      string,
    ];
    writeFileSync(file, content);
    const { code, stderr } = await lockstep(['import', data, file, '--broker', 'paris']);
    t.equal(code, 0, `${what}: ${stderr}`);
    await lockstep(['export', data, out]);
    t.equal(readFileSync(out, 'utf8'), whole, what);
  }
});

t.test('an incomplete or invalid export is refused before any data is written', async (t) => {
  const whole = fileOf(lines);
  const cases: readonly (readonly [string, string, RegExp])[] = [
    ['cut short', whole.slice(0, -100), /line 6: |the closing line is missing/],
    [
      'without its end',
      whole.split('\n').slice(0, -2).join('\n'),
      /the closing line is missing: the file was cut short/,
    ],
    ['changed', whole.replace('"dead"', '"deed"'), /line 6: the checksum does not match: the file was changed/],
    [
      'with a missing line',
      whole.split('\n').toSpliced(2, 1).join('\n'),
      /the closing line announces 4 messages, but the file has 3/,
    ],
    [
      'of a newer version',
      fileOf([], { lockstep: 'export', version: 4 }),
      /line 1: the export has version 4, and this program supports versions up to 3/,
    ],
    ['something else', '{"a":1}\n', /line 1: this is not an export/],
    ['empty', '', /the closing line is missing/],
    ['a topic', fileOf([{ ...lines[1], queue: '/topic/x' }]), /line 2: `queue` must be \/queue\/NAME/],
    ['no body', fileOf([{ ...lines[1], body: 5 }]), /line 2: `body` or `bodyBase64` is missing/],
    ['negative deliveries', fileOf([{ ...lines[1], deliveries: -1 }]), /`deliveries` must be a number from 0 to 65535/],
    ['with content after its end', `${whole}{}\n`, /line 7: there is content after the closing line/],
    ['invalid JSON', 'hello\n', /line 1: it is not a JSON object/],
  ];
  const directory = t.testdir({});
  const data = join(directory, 'data');
  for (const [what, content, expected] of cases) {
    const file = join(directory, 'in.jsonl');
    writeFileSync(file, content);
    const { code, stderr } = await lockstep(['import', data, file]);
    t.equal(code, 1, what);
    t.match(stderr, expected, what);
    t.notOk(existsSync(data), what);
  }
});

t.test('a partial import takes the intact messages of a damaged export, and names the damage', async (t) => {
  const whole = fileOf(lines);
  const split = whole.split('\n');
  const changed = {
    line: 6,
    detail: 'the checksum does not match: the file was changed, and nothing shows in which line',
  };
  const cases: readonly (readonly [string, string, readonly number[], readonly object[]])[] = [
    [
      'a damaged line',
      split.with(2, '{"queue":"\0').join('\n'),
      [0, 2, 3],
      [{ line: 3, detail: 'it is not a JSON object' }],
    ],
    [
      'a damaged first line',
      split.with(0, '{"lock').join('\n'),
      [0, 1, 2, 3],
      [{ line: 1, detail: 'it is not a JSON object' }],
    ],
    ['without its first line', split.slice(1).join('\n'), [0, 1, 2, 3], [{ ...changed, line: 5 }]],
    [
      'a missing line',
      split.toSpliced(2, 1).join('\n'),
      [0, 2, 3],
      [{ line: 5, detail: 'the closing line announces 4 messages, but the file has 3' }],
    ],
    [
      'cut short',
      split.slice(0, 3).join('\n'),
      [0, 1],
      [{ line: null, detail: 'the closing line is missing: the file was cut short' }],
    ],
    ['a changed text', whole.replace('"envelope":255', '"envelope":254'), [0, 1, 2, 3], [changed]],
  ];
  const directory = t.testdir({});
  for (const [i, [what, content, left, damages]] of cases.entries()) {
    const [file, data, out] = ['in', 'data', 'out'].map((name) => join(directory, `${name}-${i}`)) as [
      string,
      string,
      string,
    ];
    writeFileSync(file, content);
    const refused = await lockstep(['import', data, file]);
    t.match(refused, { code: 1, stderr: / nothing was imported/ }, what);
    t.notOk(existsSync(data));
    const imported = await lockstep(['import', data, file, '--partial', '--json']);
    t.same(JSON.parse(imported.stdout), { data, file, messages: left.length, damages }, what);
    await lockstep(['export', data, out]);
    const expected = fileOf(
      left.map((at) => lines[at]!),
      { ...exportHead, broker: 'lockstep' },
    );
    if (what !== 'a changed text') t.equal(readFileSync(out, 'utf8'), expected, what);
  }
});

t.test('a partial import into one queue takes messages of damaged durable subscriptions', async (t) => {
  const ofTopic = { queue: '/dsub/c.n', topic: '/topic/a', timestamp: 1, envelope: 2, headers: 'k:v\n', body: 'm' };
  const directory = t.testdir({ 'in.jsonl': fileOf([ofTopic]).replace('\n', '\n{"lockstep":"bin\n') });
  const args = ['import', join(directory, 'data'), join(directory, 'in.jsonl'), '--partial'];
  t.match(await lockstep(args), { code: 1, stderr: /has no intact message/ });
  t.match(await lockstep([...args, '--queue', 'saved']), { code: 0, stdout: /^.*line 2: .*\n1 message imported into/ });
});

t.test('a partial import refuses a file without intact messages, and one of a newer version', async (t) => {
  const newer = fileOf(lines, { ...exportHead, version: 4 });
  const directory = t.testdir({ 'other.txt': 'hello\nworld\n', 'newer.jsonl': newer });
  const importOf = (name: string): ReturnType<typeof lockstep> =>
    lockstep(['import', join(directory, 'data'), join(directory, name), '--partial']);
  t.match(await importOf('other.txt'), { code: 1, stderr: /other\.txt has no intact message: line 1: / });
  t.match(await importOf('newer.jsonl'), { code: 1, stderr: /the export has version 4/ });
  t.notOk(existsSync(join(directory, 'data')));
});

t.test('an export does not overwrite a file, and reports a file that it cannot write', async (t) => {
  const made = await makeData(t);
  const file = `${made.data}.jsonl`;
  writeFileSync(file, 'precious');
  t.match(await lockstep(['export', made.data, file]), { code: 2, stderr: /already exists: name another file/ });
  t.equal(readFileSync(file, 'utf8'), 'precious');
  t.match(await lockstep(['export', made.data, '/nowhere/x.jsonl']), {
    code: 1,
    stderr: /\/nowhere\/x.jsonl was not written: ENOENT/,
  });
});
