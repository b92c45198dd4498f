import { InputBudget } from '@lockstep/kernel';
import type { Network } from '@lockstep/kernel';
import { connectionCompliance } from '@lockstep/testkit';
import t from 'tap';

import { dialBroker } from '../../src/clients/dial-broker.ts';
import { NodeNetwork } from '../../src/node-network.ts';
import { makeAuthority, makeCertificate } from '../certificates.ts';
import { anyOrigin, createTransport } from './support.ts';

const authority = await makeAuthority('ours');
const tls = await makeCertificate(authority, { name: 'broker', dns: ['localhost'] });
const trust = { ca: Buffer.from(authority.cert), cert: null, key: null };

for (const transport of ['tcp', 'ssl', 'ws', 'wss'] as const) {
  for (const threads of [0, 1]) {
    t.test(
      `${transport} ${threads === 0 ? 'on the main thread' : 'in a client thread'} keeps the contract`,
      async (t) => {
        const listeners = createTransport(t, {
          threads,
          webSocket: transport.startsWith('ws') ? anyOrigin() : null,
          ...(transport === 'ssl' || transport === 'wss' ? { tls } : {}),
        });
        const network: Network = {
          listen: (address, onConnection) => listeners.listen(address, onConnection, new InputBudget(Infinity)),
          connect(address, timeoutMs) {
            if (transport === 'tcp') return new NodeNetwork().connect(address, timeoutMs);
            return dialBroker({ transport, address, path: '/', login: null, passcode: null }, timeoutMs, trust);
          },
        };
        connectionCompliance(t, () => ({ port: network, host: 'localhost', run: (work) => work() }));
      },
    );
  }
}
