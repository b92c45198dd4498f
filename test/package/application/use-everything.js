// Uses the parts of the package that need timers, files or libraries. Has no `require`, so that any host can load it.
const assert = process.getBuiltinModule('node:assert/strict');
const http = process.getBuiltinModule('node:http');
const { text } = process.getBuiltinModule('node:stream/consumers');

async function get(url) {
  const response = await new Promise((resolve, reject) => http.get(url, { agent: false }, resolve).on('error', reject));
  return `${response.statusCode} ${await text(response)}`;
}

/** Resolves to the answers of the admin port. */
exports.useEverything = async ({ createBroker, BrokerError }, { connect, StompClientError }, options = {}) => {
  await assert.rejects(createBroker({ limits: { bodyByte: 1 } }), BrokerError);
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
