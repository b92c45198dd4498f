// Serves the chat page. The room needs a policy, which also limits the history that each page loads:
// lockstep policies set '/topic/room.>' retainFor=1h retain=1000
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';

const { BROKER = 'failover:(ws://127.0.0.1:61614,ws://127.0.0.1:61624,ws://127.0.0.1:61634)' } = process.env;
const read = (path) => readFile(new URL(path, import.meta.url));
const files = new Map([
  ['/', { type: 'text/html', content: await read('index.html') }],
  ['/chat.js', { type: 'text/javascript', content: await read('chat.js') }],
  ['/client.js', { type: 'text/javascript', content: await read('node_modules/lockstep/build/browser/client.js') }],
  ['/broker', { type: 'text/plain', content: BROKER }],
]);

const server = createServer((request, response) => {
  const { type, content } = files.get(request.url) ?? {};
  if (content === undefined) response.writeHead(404).end();
  else response.writeHead(200, { 'content-type': `${type}; charset=utf-8` }).end(content);
});
server.listen(Number(process.env.PORT ?? 3001), '127.0.0.1', () => {
  console.log(`listening at http://127.0.0.1:${server.address().port}`);
});
