import t from 'tap';

import { socketBytesOfGroup } from '../src/control-group.ts';

const stat = 'anon 1000\nsock 4096\nshmem 0\n';

function socketBytesWith(groups: string, files: Readonly<Record<string, string>>): number {
  return socketBytesOfGroup((path) => (path === '/proc/self/cgroup' ? groups : (files[path.slice(15)] ?? '')));
}

t.test("the memory of sockets is that of the process's own group", async (t) => {
  t.equal(socketBytesWith('0::/\n', { 'memory.max': 'max\n', 'memory.stat': stat }), 4096, 'in a container');
  const ofService = { 'memory.stat': 'sock 1\n', 'a/b/memory.max': '1000000\n', 'a/b/memory.stat': stat };
  t.equal(socketBytesWith('0::/a/b\n', ofService), 4096, 'in a service');
  t.equal(socketBytesWith('0::/\n', { 'memory.stat': stat }), 0, 'in the root group of a machine');
  t.equal(socketBytesWith('4:memory:/a\n0::/\n', { 'memory/a/memory.stat': 'rss 1\n' }), 0, 'with cgroup v1');
  t.equal(socketBytesWith('', {}), 0, 'without Linux');
});
