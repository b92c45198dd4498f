import { connect } from '@lockstep/client';
import t from 'tap';

import { createBroker } from '../../src/embedded/index.ts';

t.test(
  'the client declares its states with the name and the limits by which `JobStateStreams` knows them',
  async (t) => {
    const broker = await createBroker({ admin: '127.0.0.1:0' });
    t.teardown(() => broker.close());
    const client = await connect(broker.url, { connectTimeoutMs: Infinity });
    await client.submit('/queue/reports', {});
    await client.close();
    const response = await fetch(`${broker.adminUrl}/api/v1/queues/reports.job-states`);
    t.match(await response.json(), {
      stream: { retain: 0, retainForMs: 7 * 24 * 3_600_000, retainBytes: 128 * 2 ** 20 },
    });
  },
);
