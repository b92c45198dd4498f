import { writeFileSync } from 'node:fs';

import { configurationDocument } from '@lockstep/config';
import { headerReference } from '@lockstep/stomp-server';
import { commandReference } from '@lockstep/test/command-reference';

import { commandOf, print } from './shared/command-line.ts';

const documents = {
  'docs/reference/commands.md': commandReference,
  'docs/reference/configuration.md': configurationDocument,
  'docs/reference/headers.md': headerReference,
};

commandOf(
  'run docs',
  `Writes the documents that are made from the program: ${Object.keys(documents).join(', ')}.`,
).parse();
for (const [file, textOf] of Object.entries(documents)) {
  writeFileSync(new URL(`../../${file}`, import.meta.url), textOf());
  print(`wrote ${file}`);
}
