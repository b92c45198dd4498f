#!/usr/bin/env node
// @ts-check
// Starts the compiled program. Plain JavaScript, so that it can say what to do before anything was compiled, and on a Node.js that is too
// old for the rest.
import module from 'node:module';

import { bundleFolder, findProgram } from './find-program.js';

const program = findProgram();
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);

/** @param {string} reason */
function refuse(reason) {
  console.error(`lockstep: ${reason}`);
  process.exitCode = 1;
}

if (major < 20 || (major === 20 && minor < 19)) {
  refuse(`this is Node.js ${process.versions.node}, and Lockstep needs 20.19 or newer: install Node.js 26`);
} else if (program === null) {
  refuse('the program has not been compiled yet: run `npx --yes pnpm@12 build` in the repository first');
} else {
  // From Node 22 on: what was compiled once starts faster the next time.
  module.enableCompileCache?.();
  // Stack traces name the .ts files. The bundle needs `NODE_OPTIONS=--enable-source-maps` for that, because reading its source maps takes a
  // tenth of a start.
  if (program !== bundleFolder) process.setSourceMapsEnabled(true);
  // Before the rest, which takes a while to load: a SIGHUP in that time must not end a node.
  const { reloadSignal } = await import(new URL('reload-signal.js', program).href);
  if (process.argv[2] === 'start') reloadSignal.watch();
  const { run } = await import(new URL('main.js', program).href);
  await run(process.argv.slice(2));
}
