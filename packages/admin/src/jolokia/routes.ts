import type { FastifyReply, FastifyRequest } from 'fastify';
import type { DestinationPolicies } from '@lockstep/node';
import { NodeClock } from '@lockstep/platform';

import { parameter, pathParameter } from '../rabbitmq/requests.ts';
import type { TypedServer } from '../typed-server.ts';
import { Beans } from './beans.ts';
import { lazyArray, objectOf, streamJson } from './lazy-json.ts';
import { carryOut } from './operations.ts';
import { echoOf, JolokiaError, pathToJson, readJolokiaRequest } from './requests.ts';

const clock = new NodeClock();
const urls = ['/api/jolokia', '/api/jolokia/*'];

/** Adds the read-only part of Jolokia, with which autoscalers and monitoring tools read the beans of ActiveMQ. */
export function addJolokiaRoutes(server: TypedServer, policies: DestinationPolicies): void {
  const respond = async (request: FastifyRequest, reply: FastifyReply, json: unknown): Promise<FastifyReply> => {
    const beans = new Beans(request, policies);
    const answer = (one: unknown): Promise<unknown> => answerRequest(one, request, beans);
    return reply
      .type('application/json')
      .send(streamJson(Array.isArray(json) ? lazyArray(json, answer) : await answer(json)));
  };
  void server.register((own, _options, done) => {
    // Tools send their JSON with any content type, or with none.
    own.removeAllContentTypeParsers();
    own.addContentTypeParser('*', { parseAs: 'string' }, (_request, body, parsed) => parsed(null, body));
    for (const url of urls) {
      own.get(url, (request, reply) =>
        respond(request, reply, pathToJson(pathParameter(request, '*') || parameter(request, 'p'))),
      );
      own.post(url, (request, reply) => respond(request, reply, parseOrKeep(request.body)));
    }
    done();
  });
}

/** A body that is not JSON fails like any other value that is not a request. */
function parseOrKeep(body: unknown): unknown {
  try {
    return JSON.parse(String(body));
  } catch {
    return body;
  }
}

async function answerRequest(json: unknown, { query, node }: FastifyRequest, beans: Beans): Promise<unknown> {
  const request = readJolokiaRequest(json, query as object);
  if (request instanceof JolokiaError) return describeError(request);
  const value = await carryOut(request, beans, node.status().version);
  if (value instanceof JolokiaError) return { request: echoOf(request), ...describeError(value) };
  const timestamp = Math.floor(clock.wallMs() / 1000);
  return objectOf(Object.entries({ request: echoOf(request), value, timestamp, status: 200 }));
}

function describeError({ status, type, message }: JolokiaError): object {
  return { error_type: type, error: `${type} : ${message}`, status };
}
