import { once } from 'node:events';
import { connect, createServer } from 'node:net';

/** A relay in front of a broker, which imitates its faults. It does not keep the process alive. */
export async function startRelay(brokerUrl) {
  const { protocol, hostname, port } = new URL(brokerUrl);
  const sockets = [];
  let isHanging = false;
  const server = createServer({ allowHalfOpen: true }, (near) => {
    const pair = isHanging ? [near] : [near, connect(Number(port), hostname)];
    for (const socket of pair) sockets.push(socket.unref().on('error', () => {}));
    if (!isHanging) near.pipe(pair[1]).pipe(near);
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return {
    url: `${protocol}//127.0.0.1:${server.address().port}`,
    /** Passes on nothing from now on. Connections stay open, and new ones are accepted. */
    hang() {
      isHanging = true;
      for (const socket of sockets) socket.unpipe().pause();
    },
    cut() {
      for (const socket of sockets.splice(0)) socket.destroy();
    },
    nextConnection: () => once(server, 'connection'),
  };
}
