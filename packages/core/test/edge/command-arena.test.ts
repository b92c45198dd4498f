import { headroomOf, withHeadroom } from '@lockstep/kernel';
import t from 'tap';
import { CommandArena } from '../../src/edge/nodes/command-arena.ts';

const chunk = 256 * 1024;

function write(arena: CommandArena, bytes: number, value: number): Uint8Array {
  const out = arena.begin(bytes + 16);
  out.raw(new Uint8Array(bytes).fill(value));
  return arena.end();
}

const isFilledWith = (command: Uint8Array, value: number): boolean => command.every((byte) => byte === value);

t.test('a command keeps its bytes until it is released, whatever is written after it', (t) => {
  const arena = new CommandArena();
  const waiting: { command: Uint8Array; value: number }[] = [];
  let wrong = 0;
  for (let i = 1; i <= 3000; i++) {
    const bytes = i % 97 === 0 ? chunk + i : (i * 379) % 9000;
    waiting.push({ command: write(arena, bytes, i % 251), value: i % 251 });
    while (waiting.length > i % 60) {
      const { command, value } = waiting.shift()!;
      if (!isFilledWith(command, value)) wrong++;
      arena.release();
    }
  }
  t.equal(wrong, 0);
  t.end();
});

t.test('the arena reuses memory after all commands in it are released', (t) => {
  const arena = new CommandArena();
  const buffers = new Set<ArrayBufferLike>();
  for (let i = 0; i < 500; i++) {
    buffers.add(write(arena, 5000, 1).buffer);
    buffers.add(write(arena, 5000, 1).buffer);
    arena.release();
    arena.release();
  }
  t.equal(buffers.size, 1);
  t.end();
});

t.test('preventReuse protects the bytes of earlier commands after their release', (t) => {
  const arena = new CommandArena();
  const kept = [write(arena, 1000, 7), write(arena, chunk, 8)];
  arena.preventReuse();
  arena.release();
  arena.release();
  for (let i = 0; i < 1000; i++) {
    write(arena, 3000, 9);
    arena.release();
  }
  t.ok(isFilledWith(kept[0]!, 7));
  t.ok(isFilledWith(kept[1]!, 8));
  t.end();
});

t.test('a large body is copied only if its headroom is taken, and its command outlasts the release', (t) => {
  const arena = new CommandArena();
  const body = withHeadroom(new Uint8Array(20_100).fill(5), 100);
  const [first, second] = [1, 2].map((head) => {
    arena.begin(16).byte(head);
    return arena.endWithBody(body);
  }) as [Uint8Array, Uint8Array];
  arena.release();
  arena.release();
  write(arena, 30_000, 9);
  t.ok(first.buffer === body.buffer && second.buffer !== body.buffer);
  t.same([first[0], first.length, second[0], second.length], [1, 20_001, 2, 20_001]);
  t.ok(isFilledWith(first.subarray(1), 5) && isFilledWith(second.subarray(1), 5));
  t.same([headroomOf(first), headroomOf(second)], [99, 32], 'the header of a record fits before both');
  t.end();
});
