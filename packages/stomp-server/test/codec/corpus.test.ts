// Streams that have exposed a bug, or that a certain client sends. Each file has the STOMP version, the octets (one
// JSON string per line, one character per octet), `----` and the expected outcome. UPDATE=1 rewrites the expected
// outcomes.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { bytewise, octets, parse } from './support.ts';
import type { StompVersion } from '../../src/codec/index.ts';
import type { Outcome } from './support.ts';

const folder = fileURLToPath(new URL('corpus/', import.meta.url));

function print(outcome: Outcome): string {
  const lines = outcome.frames.map((frame) => JSON.stringify(frame));
  if (outcome.error !== null) lines.push(`error ${JSON.stringify(outcome.error)}`);
  if (outcome.midFrame) lines.push('in the middle of a frame');
  return lines.map((line) => `${line}\n`).join('');
}

for (const file of readdirSync(folder).filter((name) => name.endsWith('.txt'))) {
  t.test(`the stream in ${file} gives the recorded outcome`, async (t) => {
    const text = readFileSync(folder + file, 'utf8');
    const cut = text.indexOf('----\n');
    const [version, ...wire] = text.slice(0, cut).trimEnd().split('\n');
    const bytes = octets(wire.map((line) => JSON.parse(line) as string).join(''));
    const outcome = parse([bytes], version as StompVersion);
    t.strictSame(parse(bytewise(bytes), version as StompVersion), outcome, 'the outcome does not depend on the split');
    if (process.env['UPDATE'] === '1') writeFileSync(folder + file, `${text.slice(0, cut)}----\n${print(outcome)}`);
    else t.equal(print(outcome), text.slice(cut + 5));
  });
}
