import { join } from 'node:path';

import { connect } from '@lockstep/client';
import type { StompClientError } from '@lockstep/client';
import { makeAuthority, makeCertificate } from '@lockstep/platform/testing';
import { createBroker } from '@lockstep/server';
import t from 'tap';

import { lockstep } from './lockstep.ts';

const schemes = ['tcp', 'ssl', 'ws', 'wss', 'http', 'https'] as const;

const closed = 'closed the connection before the login was complete';
const noTls = 'does not use TLS';
const noWebSocket = 'has no WebSocket at /: ';
const http = 'sent invalid STOMP: unknown command HTTP/1.1';
const tryHttps = 'it closed the connection; if it uses HTTPS, try --admin https://';
const noAdmin = /check that .*this is (?:its|the) admin port/;

/** How each kind of port answers to each scheme, as the user is told. Null: it serves the client. */
const findings: Readonly<Record<string, readonly (string | RegExp | null)[]>> = {
  stomp: [null, noTls, noWebSocket, noTls, noAdmin, noTls],
  stomps: [closed, null, closed, noWebSocket, tryHttps, noAdmin],
  ws: [closed, closed, null, closed, noAdmin, noAdmin],
  wss: [closed, closed, closed, null, tryHttps, noAdmin],
  'admin over HTTP': [http, noTls, noWebSocket, noTls, null, noTls],
  'admin over HTTPS': [closed, http, closed, noWebSocket, tryHttps, null],
};

t.test('a URI with the scheme of another port gets an error that says so', async (t) => {
  const authority = await makeAuthority('ours');
  const { cert, key, ca } = await makeCertificate(authority, { name: 'broker', dns: ['localhost'] });
  const directory = t.testdir({ 'ca.crt': ca, 'host.crt': cert, 'host.key': key });
  const tls = { cert: join(directory, 'host.crt'), key: join(directory, 'host.key') };
  const listeners = [{ stomp: 0 }, { stomps: 0 }, { ws: 0 }, { wss: 0 }];
  const broker = await createBroker({ tls, listeners, admin: 0 });
  t.teardown(() => broker.close());
  const other = await createBroker({ tls, admin: { listen: 0, tls: true } });
  t.teardown(() => other.close());

  const urls = [...broker.urls, broker.adminUrl, other.adminUrl].map((url) => new URL(url!));
  for (const [i, [kind, expected]] of Object.entries(findings).entries()) {
    for (const [j, scheme] of schemes.entries()) {
      const uri = `${scheme}://localhost:${urls[i]!.port}`;
      const isAdmin = scheme.startsWith('http');
      const command = isAdmin ? ['status', '--admin', uri] : ['send', uri, '/queue/a', 'x'];
      const { code, stderr } = await lockstep([...command, '--ca', join(directory, 'ca.crt')]);
      const finding = expected[j]!;
      t.match(stderr, finding ?? /^$/, `${scheme}:// to ${kind}`);
      t.equal(code === 0, finding === null);
      if (isAdmin || finding === null) continue;
      const { message, advice } = await connect(uri, { tls: { ca } }).then(
        () => t.fail('connected') as never,
        (error: unknown) => error as StompClientError,
      );
      t.match(advice, /^Match the scheme to the port: /);
      t.same([code, stderr], [3, `lockstep: ${message}. ${advice}\n`], 'client and command line agree');
    }
  }
});
