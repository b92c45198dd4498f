import t from 'tap';

import { curlLine, fillPath, sampleBody } from '../../src/pages/api/api-request.ts';

t.test('parameters are escaped, and empty ones are left out', async (t) => {
  const parameters = [
    { name: 'name', in: 'path' },
    { name: 'search', in: 'query' },
    { name: 'limit', in: 'query' },
  ] as const;
  t.equal(
    fillPath('/api/{name}', parameters, { name: '/queue/a?b', search: 'a&b', limit: '' }),
    'api/%2Fqueue%2Fa%3Fb?search=a%26b',
  );
  t.equal(fillPath('/api/{name}', parameters, {}), 'api/NAME');
});

t.test('a sample body has the required fields', async (t) => {
  const properties = { to: { type: 'string' }, count: { type: 'integer' }, force: { type: 'boolean', default: false } };
  t.equal(sampleBody({ properties, required: ['to', 'force'] }, {}), '{"to":""}');
});

t.test('a shell reads the values of a line as they are', async (t) => {
  const request = { method: 'POST', path: 'api/x', body: `{"body":"it's $HOME"}` } as const;
  t.equal(
    curlLine(request, 'https://broker.example/console/?host=a#/api', "o'neil"),
    String.raw`curl -X POST -u 'o'\''neil' -H 'content-type: application/json' --data-raw '{"body":"it'\''s $HOME"}' 'https://broker.example/console/api/x'`,
  );
});
