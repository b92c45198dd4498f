import t from 'tap';
import { extendFront, headroomBodyBytesMin, headroomOf, isKeepable, withHeadroom } from '../src/headroom.ts';

const newBody = (): Uint8Array => withHeadroom(new Uint8Array(100 + headroomBodyBytesMin), 100);

t.test('headroom is given out once, so that no header overwrites another', async (t) => {
  const body = newBody();
  const command = extendFront(body, 60);
  t.same([command.byteOffset, command.length], [40, body.length + 60]);
  t.same([headroomOf(body), headroomOf(command)], [0, 40]);
  t.throws(() => extendFront(body, 1));
  t.throws(() => extendFront(command, 41));
  t.equal(headroomOf(extendFront(command, 40)), 0);
});

t.test('other memory has no headroom, and cannot be kept', async (t) => {
  const view = new Uint8Array(100 + headroomBodyBytesMin).subarray(100);
  t.equal(headroomOf(view), 0);
  t.notOk(isKeepable(view));
  t.throws(() => withHeadroom(view, 10));
});

t.test('a body can be kept without a copy, but a small part of it cannot', async (t) => {
  const body = newBody();
  t.ok(isKeepable(body));
  t.notOk(isKeepable(body.subarray(0, body.length / 2)));
});
