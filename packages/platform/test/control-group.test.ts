import { totalmem } from 'node:os';

import t from 'tap';

import { socketBytesOfGroup, usableMemory } from '../src/control-group.ts';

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

function memoryWith(groups: string, files: Readonly<Record<string, string>>): number {
  return usableMemory((path) => (path === '/proc/self/cgroup' ? groups : (files[path.slice(15)] ?? '')));
}

t.test('the usable memory is the lowest limit of the group and of those above it', async (t) => {
  let ofRuntime = 0;
  t.intercept(process, 'constrainedMemory', { value: () => ofRuntime });
  const unit = { 'slice/unit/memory.max': '3000\n', 'slice/unit/memory.high': 'max\n' };
  t.equal(memoryWith('0::/slice/unit\n', unit), 3000);
  t.equal(memoryWith('0::/slice/unit\n', { ...unit, 'slice/memory.max': '2000\n' }), 2000);
  t.equal(memoryWith('0::/slice/unit\n', { ...unit, 'slice/memory.high': '1000\n' }), 1000);
  t.equal(memoryWith('0::/\n', { 'memory.max': 'max\n' }), totalmem(), 'without a limit');

  ofRuntime = 2 ** 64;
  t.equal(memoryWith('', {}), totalmem(), 'Node.js can report this value for no limit');
  ofRuntime = 500;
  t.equal(memoryWith('', {}), 500, 'without Linux');
  const groupsV1 = '5:cpu:/other\n4:memory:/a/b\n0::/\n';
  const none = { 'memory/a/b/memory.limit_in_bytes': '9223372036854771712\n' };
  t.equal(memoryWith(groupsV1, none), totalmem(), 'the soft limit of cgroup v1 does not count');
  t.equal(memoryWith(groupsV1, { ...none, 'memory/a/memory.limit_in_bytes': '2000\n' }), 2000);
  t.equal(memoryWith(groupsV1, { 'memory/memory.limit_in_bytes': '4000\n' }), 4000, 'in a container');
});
