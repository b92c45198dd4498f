// Sends without receipts to a broker that hangs. Prints how many sends have resolved when a timer sees no progress.
import { connect } from 'lockstep/client';

import { startRelay } from './relay.mjs';

const relay = await startRelay(process.argv[2]);
const client = await connect(relay.url, { heartBeatMs: 0, connectTimeoutMs: Infinity });
relay.hang();

let sent = 0;
let seen = -1;
// oxlint-disable-next-line no-restricted-globals -- paces the load
setInterval(() => {
  if (sent > seen) return void (seen = sent);
  console.log(sent);
  process.exit();
}, 50);

const body = new Uint8Array(4096);
for (; sent < 100_000; sent++) await client.send('/queue/unconfirmed', body, { receipt: false });
