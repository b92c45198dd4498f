import { fc } from '@lockstep/testkit';
import t from 'tap';
import { decodeDeclaration, encodeDeclaration, isAuxiliaryKey } from '../../src/model/declaration-encoding.ts';
import { definesQueue } from '../../src/model/declarations.ts';
import type { Declaration } from '../../src/model/declarations.ts';

const queue = '/queue/q';

/** Each kind with its key, topic, selector and `notFrom`, as released versions read and write them. */
const released: readonly (readonly [Declaration, string, string, string, string])[] = [
  [{ kind: 'binding', queue, topic: '/topic/t', selector: 'a = 1', notFrom: 'c' }, queue, '/topic/t', 'a = 1', 'c'],
  [{ kind: 'exclusive', queue, owner: 'o', isAutoDelete: false }, queue, '/exclusive/', '', 'o'],
  [{ kind: 'exclusive', queue, owner: 'o', isAutoDelete: true }, queue, '/exclusive-auto-delete/', '', 'o'],
  [{ kind: 'auto-delete', queue }, queue, '/auto-delete/', '', ''],
  [{ kind: 'expiry', queue, unusedMs: 1500 }, '/expiry//queue/q', '/expiry/', '', '1500'],
  [{ kind: 'durable-owner', queue: '/dsub/n', login: 'a/ä' }, '/owner/a%2F%C3%A4/dsub/n', '/dsub/n', '', 'a/ä'],
  [{ kind: 'durable-owner', queue: '/dsub/n', login: 'a', groups: ['g'] }, '/owner/a/dsub/n', '/dsub/n', '["g"]', 'a'],
  [{ kind: 'durable-owner', queue: '/dsub/n', login: '' }, '/owner//dsub/n', '/dsub/n', '', ''],
  [
    { kind: 'collector', queue, topic: '/topic/t', selector: 'a\n= 1' },
    '/collector//queue/q\n/topic/t\na\n= 1',
    '/topic/t',
    'a\n= 1',
    '',
  ],
];

t.test('each kind of declaration has the stored form of the released versions', async (t) => {
  for (const [declaration, key, topic, selector, notFrom] of released) {
    t.strictSame(encodeDeclaration(declaration), { key, topic, selector, notFrom });
    t.strictSame(decodeDeclaration(key, { topic, selector, notFrom }), declaration);
    t.equal(isAuxiliaryKey(key), !definesQueue(declaration));
  }
});

t.test('any stored texts are written again as they were read', async () => {
  const known = fc.constantFrom(...released.flatMap(([, ...texts]) => texts));
  const text = fc.oneof(known, fc.string());
  const property = fc.property(text, text, text, text, (key, topic, selector, notFrom) => {
    const again = encodeDeclaration(decodeDeclaration(key, { topic, selector, notFrom }));
    return JSON.stringify(again) === JSON.stringify({ key, topic, selector, notFrom });
  });
  await fc.assert(property, { numRuns: 5000 });
});

t.test('a login with half a surrogate pair is stored as the log would store it', async (t) => {
  const { key, notFrom } = encodeDeclaration({ kind: 'durable-owner', queue: '/dsub/n', login: 'a\ud800' });
  t.same([key, notFrom], ['/owner/a%EF%BF%BD/dsub/n', 'a\ufffd']);
});
