import t from 'tap';

import { findProxy } from '../../src/logins/https-proxy.ts';

t.test('no_proxy names domains, addresses and ranges, and loopback is always direct', async (t) => {
  for (const [host, exceptions, isDirect] of [
    ['login.example', '', false],
    ['login.example', '*', true],
    ['login.example', 'other, LOGIN.example', true],
    ['login.example', 'example', true],
    ['login.example', '.example', true],
    ['login.example', '*.example', true],
    ['login.example', 'gin.example,', false],
    ['login.example', 'login.example:443', true],
    ['login.example:8443', 'login.example:443', false],
    ['192.0.2.7', '192.0.2.7', true],
    ['192.0.2.7', '192.0.2.0/24', true],
    ['192.0.2.7', '192.0.2.128/25,2.7,192.0.2.0/99,::/0', false],
    ['[2001:db8::1]', '2001:db8::/32', true],
    ['[2001:db8::1]', '[2001:db8::1]:443', true],
    ['[2001:db8::1]', '2001:db8::2', false],
    ['127.0.0.1', '', true],
    ['localhost', '', true],
  ] as const) {
    const proxy = findProxy(new URL(`https://${host}`), { https_proxy: 'proxy:3128', no_proxy: exceptions });
    t.equal(proxy?.href, isDirect ? undefined : 'http://proxy:3128/', `${host} with ${exceptions}`);
  }
});

t.test('the variables can be in upper case, and an error does not quote them', async (t) => {
  const url = new URL('https://login.example');
  t.equal(findProxy(url, {}), null);
  t.equal(findProxy(url, { HTTPS_PROXY: 'https://a' })?.host, 'a');
  t.equal(findProxy(url, { HTTPS_PROXY: 'a', NO_PROXY: 'example' }), null);
  t.throws(() => findProxy(url, { https_proxy: 'socks5://ann:hunter2@a' }), /^(?!.*hunter2)the variable https_proxy/);
});
