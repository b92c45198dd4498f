import { measurements } from './measurements.ts';
import { addProgram, commandOf } from './shared/command-line.ts';

const program = commandOf('measure', 'Runs one measurement.')
  .usage('NAME [options]')
  .addHelpText('after', '\npnpm measure NAME --help describes the options of one.');
for (const [name, summary] of Object.entries(measurements)) {
  addProgram(program, name, summary, new URL(`measure/${name}.ts`, import.meta.url));
}

if (process.argv.length === 2) program.outputHelp();
else await program.parseAsync();
