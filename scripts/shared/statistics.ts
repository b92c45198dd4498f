export { median } from '../harness/statistics.ts';
