// Uses the parts of the package that need timers, files or libraries. Has no `require`, so that any host can load it.
const assert = process.getBuiltinModule('node:assert/strict');
const crypto = process.getBuiltinModule('node:crypto');
const http = process.getBuiltinModule('node:http');
const { text } = process.getBuiltinModule('node:stream/consumers');

async function get(url) {
  const response = await new Promise((resolve, reject) => http.get(url, { agent: false }, resolve).on('error', reject));
  return `${response.statusCode} ${await text(response)}`;
}

/** The libraries for tokens and for LDAP work. The server has the issuer's key, and is not a directory. */
async function logIn(createBroker, connect) {
  const { privateKey, publicKey } = crypto.generateKeyPairSync('rsa', { modulusLength: 2048 });
  const keys = JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] });
  const server = http.createServer((_, response) => response.end(keys));
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${server.address().port}`;
  const oidc = { issuer: `http://${address}`, keysUrl: `http://${address}`, audience: 'lockstep', timeout: '10m' };
  const broker = await createBroker({ oidc, ldap: { servers: [`ldap://${address}`], userBase: 'dc=example' } });
  try {
    const parts = [{ alg: 'RS256' }, { iss: oidc.issuer, aud: 'lockstep', sub: 'ann', exp: 2 ** 33 }];
    const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
    const passcode = `${signed}.${crypto.sign('sha256', Buffer.from(signed), privateKey).toString('base64url')}`;
    await (await connect(broker.url, { passcode, connectTimeoutMs: Infinity })).close();
    const login = { login: 'ann', passcode: 'secret', connectTimeoutMs: Infinity };
    await assert.rejects(connect(broker.url, login), /the directory cannot check logins/);
  } finally {
    await broker.close();
    server.close();
  }
}

/** Resolves to the answers of the admin port. */
exports.useEverything = async ({ createBroker, BrokerError }, { connect, StompClientError }, options = {}) => {
  await assert.rejects(createBroker({ limits: { bodyByte: 1 } }), BrokerError);
  await logIn(createBroker, connect);
  const broker = await createBroker({ admin: 0, destinations: [{ match: '/queue/>', timeToLive: '1h' }], ...options });
  try {
    for (const url of broker.urls) {
      const client = await connect(`failover:(${url})`);
      const messages = await client.subscribe('/queue/orders');
      // The client reconnects after an ERROR, with a delay.
      await assert.rejects(client.send('/queue/orders', '', { headers: { priority: 'high' } }), StompClientError);
      await client.send('/queue/orders', new Uint8Array([104, 105]), { headers: { AMQ_SCHEDULED_DELAY: 20 } });
      await client.send('/queue/orders', Buffer.from('hi'), { receipt: false });
      for (let count = 0; count < 2; count++) {
        const { value: message } = await messages.next();
        assert.equal(message.text(), 'hi');
        assert.equal(await message.ack(), true);
      }
      await client.close();
    }
    assert.equal((await broker.queue('orders')).messages, 0);
    assert.match(await get(`${broker.adminUrl}/metrics`), /^200 .*nodejs_heap_size_used_bytes/s);
    return { status: await get(`${broker.adminUrl}/api/v1/status`), page: await get(broker.adminUrl) };
  } finally {
    await broker.close();
  }
};
