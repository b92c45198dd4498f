// Run it three times: node member.js a, node member.js b, node member.js c
import { createBroker } from 'lockstep';

const [node, a = '61619', b = '61629', c = '61639'] = process.argv.slice(2);
// A fixed port, so that clients find this member again after a restart.
const { STOMP_PORT = { a: '61613', b: '61623', c: '61633' }[node] } = process.env;

const broker = await createBroker({
  node,
  data: `./data/${node}`,
  listeners: [{ stomp: STOMP_PORT }],
  cluster: { members: { a: `127.0.0.1:${a}`, b: `127.0.0.1:${b}`, c: `127.0.0.1:${c}` } },
});

let isStopping = false;
function stop() {
  isStopping = true;
  void broker.close();
}
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, stop);

console.log(`${node} waits for a master`);
try {
  await broker.ready();
  console.log(`${node} serves clients at ${broker.url}`);
} catch (error) {
  if (!isStopping) throw error;
}
