/** Text from users cannot send control characters to the terminal of an operator. */
import t from 'tap';

import type { Explanation } from '@lockstep/node';
import { jsonText, textTable } from '@lockstep/platform/program';

import { showExplanation } from '../src/admin/status.ts';

const evil = '\u001B[2J\u009B2J\u202Egnp\nlevel: fine';
/** The control characters C0 (except line feeds), DEL and C1, and one that reverses the text. */
const controlCharacter = /[^\P{Cc}\n]|\u202E/u;
const escaped = '\\u{1b}[2J\\u{9b}2J\\u{202e}gnp\\u{a}level: fine';

t.test('control characters are escaped in tables and explanations', async (t) => {
  t.equal(textTable(['user', 'unsent'], [[evil, '0']]).split('\n')[1], `${escaped}  0`);
  const reason = { code: 'selector', text: `nobody's selector (${evil}) takes it` };
  const explanation = { subject: evil, by: 'a', confirmed: true, summary: 'it waits', reasons: [reason] };
  t.equal(
    showExplanation(explanation as unknown as Explanation),
    `${escaped}: it waits (according to the master, node a)\n- nobody's selector (${escaped}) takes it`,
  );
});

t.test('control characters are escaped in JSON without changing its meaning', async (t) => {
  const json = jsonText({ user: evil });
  t.notMatch(json, controlCharacter);
  t.same(JSON.parse(json), { user: evil });
});
