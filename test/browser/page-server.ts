import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { Server } from 'node:http';
import { stripTypeScriptTypes } from 'node:module';
import type { AddressInfo } from 'node:net';

/** The modules of this package. */
const modules = new URL('../node_modules/', import.meta.url);

const files: Readonly<Record<string, URL>> = {
  '/page.js': new URL('page.ts', import.meta.url),
  '/rxjs.js': new URL('rxjs/dist/bundles/rxjs.umd.js', modules),
  '/stompjs.js': new URL('@stomp/stompjs/bundles/stomp.umd.js', modules),
  '/rx-stomp.js': new URL('@stomp/rx-stomp/bundles/rx-stomp.umd.js', modules),
};

/** A page that loads the libraries without a bundler. rx-stomp needs `uuid`. */
const page = `<!doctype html><title>STOMP</title>
<script>var uuid = { v4: () => crypto.randomUUID() };</script>
<script src="/rxjs.js"></script>
<script src="/stompjs.js"></script>
<script src="/rx-stomp.js"></script>
`;

async function readScript(file: URL): Promise<string> {
  const text = await readFile(file, 'utf8');
  return file.pathname.endsWith('.ts') ? stripTypeScriptTypes(text) : text;
}

/** A web server on loopback with the page that uses the libraries. */
export class PageServer {
  readonly #server: Server;
  readonly port: number;

  private constructor(server: Server) {
    this.#server = server;
    this.port = (server.address() as AddressInfo).port;
  }

  static async start(): Promise<PageServer> {
    const server = createServer((request, response) => {
      const file = files[request.url ?? ''];
      const content = file === undefined ? Promise.resolve(page) : readScript(file);
      content.then(
        (bytes) => {
          const type = file === undefined ? 'text/html' : 'text/javascript';
          response.writeHead(200, { 'content-type': `${type}; charset=utf-8` }).end(bytes);
        },
        (error: Error) => response.writeHead(500).end(error.message),
      );
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new PageServer(server);
  }

  stop(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }
}
