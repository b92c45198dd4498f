import t from 'tap';

import { bodyOf, formsOf, hexText, shownAs, usualForm } from '../src/body-forms.ts';

t.test('a JSON body is shown indented, and can be shown as it was received', (t) => {
  const body = bodyOf({ body: '{"a":[1]}' });
  t.equal(usualForm(body), 'json');
  t.same(formsOf(body), ['json', 'text', 'hex']);
  t.equal(shownAs(body, 'json'), '{\n  "a": [\n    1\n  ]\n}');
  t.equal(shownAs(body, 'text'), '{"a":[1]}');
  t.end();
});

t.test('invalid JSON and numbers are shown as text', (t) => {
  for (const text of ['{"a":', '[x]', '17', '']) t.same(formsOf(bodyOf({ body: text })), ['text', 'hex'], text);
  t.end();
});

t.test('a binary body is shown in hexadecimal', (t) => {
  const body = bodyOf({ bodyBase64: Buffer.from([0, 255, 65]).toString('base64') });
  t.same(formsOf(body), ['hex']);
  t.match(shownAs(body, usualForm(body)), /^00000000 {2}00 ff 41 {2,}\.\.A$/);
  t.end();
});

t.test('a hexadecimal body has sixteen bytes per line, and its text is aligned', (t) => {
  const lines = hexText(new TextEncoder().encode('0123456789abcdefgh')).split('\n');
  t.equal(lines.length, 2);
  t.equal(lines[0], '00000000  30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66  0123456789abcdef');
  t.equal(lines[1]?.indexOf('gh'), lines[0]?.indexOf('0123456789'));
  t.end();
});

t.test('indenting JSON changes only its blanks', async (t) => {
  const body = bodyOf({ body: String.raw`{"b":9007199254740993,"1":[1.0,{}],"b":"\u00e9 \",:[{"}` });
  const lines = [
    '{',
    '  "b": 9007199254740993,',
    '  "1": [',
    '    1.0,',
    '    {}',
    '  ],',
    String.raw`  "b": "\u00e9 \",:[{"`,
    '}',
  ];
  t.equal(shownAs(body, 'json'), lines.join('\n'));
});
