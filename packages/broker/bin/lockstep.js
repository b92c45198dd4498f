#!/usr/bin/env node
// @ts-check
// Starts the program. Plain JavaScript, because Node.js runs no TypeScript in an installed package.
import './require-node.js';

import module from 'node:module';

import { findProgram } from './find-program.js';

const program = findProgram();

if (program === null) {
  console.error('lockstep: the program has not been built yet: run `npx --yes pnpm@12 build` in the repository first');
  process.exitCode = 1;
} else {
  module.enableCompileCache();
  // Before the rest, which takes a while to load: a SIGHUP in that time must not end a node.
  const { reloadSignal } = await import(program.reloadSignal);
  if (process.argv[2] === 'start') reloadSignal.watch();
  const { run } = await import(program.main);
  await run(process.argv.slice(2));
}
