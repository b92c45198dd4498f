/**
 * Whether tests make only a few runs: few seeds, random cases, rounds and sizes. The test suite `unit` sets it, and so does
 * the gate for tests of processes. A test file that is started directly runs in full.
 */
export const isShortRun: boolean = process.env['SHORT_RUN'] === '1';
