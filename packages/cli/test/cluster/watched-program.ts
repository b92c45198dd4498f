/** Prints `gone` when the package manager that runs it has ended, and exits. */
import { watchRunners } from '../../src/cluster/runner-parents.ts';

// oxlint-disable-next-line no-restricted-globals -- keeps the process alive
const waiting = setInterval(() => {}, 1000);
watchRunners(() => {
  clearInterval(waiting);
  console.log('gone');
});
console.log('watching');
