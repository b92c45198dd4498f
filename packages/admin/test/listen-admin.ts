import type { AddressInfo } from 'node:net';

import type { adminServer } from '../src/admin-server.ts';

/** Opens a port for the admin server alone. */
export async function listenAdmin(server: ReturnType<typeof adminServer>): Promise<{ readonly port: number }> {
  await server.listen({ host: '127.0.0.1', port: 0 });
  return { port: (server.server.address() as AddressInfo).port };
}
