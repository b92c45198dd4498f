/** The client without its runtime, for tests that give it a simulated clock and network. */
export { JobClient } from './jobs/job-client.ts';
