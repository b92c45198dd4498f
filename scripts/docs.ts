import { readFileSync, writeFileSync } from 'node:fs';

import { configurationDocument } from '@lockstep/config';
import { headerReference } from '@lockstep/stomp-server';
import { commandReference } from '@lockstep/test/command-reference';
import { pageOf, parseNetworks, readOutcomes } from '@lockstep/test/compatibility';

import { commandOf, print } from './shared/command-line.ts';

/** The results of networks are recorded only in the page, so they are read from it. */
function compatibilityPage(): string {
  const page = readFileSync(new URL('../docs/reference/compatibility.md', import.meta.url), 'utf8');
  return pageOf(readOutcomes(), parseNetworks(page));
}

const documents = {
  'docs/reference/commands.md': commandReference,
  'docs/reference/compatibility.md': compatibilityPage,
  'docs/reference/configuration.md': configurationDocument,
  'docs/reference/headers.md': headerReference,
};

commandOf(
  'run docs',
  `Writes the documents that are made from the program: ${Object.keys(documents).join(', ')}.`,
).parse();
for (const [file, textOf] of Object.entries(documents)) {
  writeFileSync(new URL(`../${file}`, import.meta.url), textOf());
  print(`wrote ${file}`);
}
