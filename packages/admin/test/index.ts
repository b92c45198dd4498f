/** A node without a broker, for the tests of other packages. */
export { FakeNode } from './fake-node.ts';
export { listenAdmin } from './listen-admin.ts';
