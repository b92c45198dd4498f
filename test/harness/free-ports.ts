import { createServer } from 'node:net';

/** Linux uses higher ports for outgoing connections, which could take the port of a stopped node. */
const firstPort = 10_000;
const endPort = 32_000;

/** The test runner gives each test file its own first port, so that files that run in parallel use different ports. */
let next = Number(process.env['TEST_FIRST_PORT'] ?? firstPort + Math.floor(Math.random() * (endPort - firstPort)));

/**
 * `fetch` and browsers refuse this port (Fetch Standard, "Port blocking"), and the tests use both. No other port in the
 * range is blocked.
 */
const blockedPort = 10_080;

async function isFree(port: number): Promise<boolean> {
  if (port === blockedPort) return false;
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}

/** Returns TCP ports on loopback without a listener. A process gets each port only once. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = next < endPort ? next : firstPort;
    next = port + 1;
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

/** Returns a `--base-port` for `lockstep cluster` with which all ports of its nodes are free. */
export async function freeBasePort(nodes: number): Promise<number> {
  for (;;) {
    const [base] = (await freePorts(1)) as [number];
    const wanted = Array.from({ length: nodes }, (_, i) => [0, 1, 6, 7].map((more) => base + 10 * i + more)).flat();
    const free = await Promise.all(wanted.map(isFree));
    next = base + 10 * nodes;
    if (free.every(Boolean)) return base;
  }
}
