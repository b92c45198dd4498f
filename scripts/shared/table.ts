export { Table } from '../harness/table.ts';
