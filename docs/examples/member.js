// Run it three times: node member.js a, node member.js b, node member.js c
import { createBroker } from 'lockstep';

const [node, a = '61619', b = '61629', c = '61639'] = process.argv.slice(2);

const broker = await createBroker({
  node,
  data: `./data/${node}`,
  cluster: { members: { a: `127.0.0.1:${a}`, b: `127.0.0.1:${b}`, c: `127.0.0.1:${c}` } },
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void broker.close());

await broker.ready();
console.log(`${node} serves clients at ${broker.url}`);
