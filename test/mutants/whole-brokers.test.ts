import { testDetection } from './detection.ts';
import { mutants } from './index.ts';

/** The nightly run tests one bug at a time, and records each result. */
const only = process.env['MUTANT'];

// Almost every change of the broker changes these runs, and the search for new seeds takes long: this is a nightly test.
testDetection(mutants.filter(({ name, trial }) => trial === undefined && (only === undefined || name === only)));
