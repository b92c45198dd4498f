import * as fc from 'fast-check';

/** The default seed, which makes test runs reproducible. */
const defaultSeed = 20_261_222;

function readSeed(): number {
  const text = process.env['PROPERTY_SEED'];
  if (text === undefined || text === '') return defaultSeed;
  if (/^-?\d{1,10}$/.test(text) && Number(text) === (Number(text) | 0)) return Number(text);
  throw new Error(`PROPERTY_SEED is '${text}'; it takes an integer of 32 bits, as in a failure's report`);
}

// Set here instead of in the test runner, because a test file can also be started directly with node.
fc.configureGlobal({ seed: readSeed() });

/**
 * fast-check, configured with the seed of this run. Property tests import it from here and set no seed of their own, so
 * that `pnpm test --seeds` can use new ones.
 */
export { fc };
