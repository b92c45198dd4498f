import type { IncomingHttpHeaders } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';

import { credentials, readConfigOrExit, trustRemedy } from '@lockstep/config';
import type { LoginFlags } from '@lockstep/config';
import { parseJsonOrNull, withoutCredentials } from '@lockstep/kernel';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import { sendHttp, waitForSilence } from './admin-http.ts';
import type { SilenceLimits } from './admin-http.ts';
import { defaultClusterDirectory, findRunningNodes } from './cluster/cluster-file.ts';
import { LocalNodes } from './cluster/local-nodes.ts';

const DEFAULT_ADMIN = 'http://127.0.0.1:8161';
/** Timeout of a request. A membership change waits for a master and for a majority's disks. */
const defaultAnswerMs = 20_000;
/**
 * Limits for nodes that answer nothing. Changes wait longer, because after a timeout it stays unknown whether the node
 * performs the change.
 */
const READ_LIMITS: SilenceLimits = { pauseMs: 1000, silenceMs: 3000 };
const CHANGE_LIMITS: SilenceLimits = { pauseMs: 1000, silenceMs: 10_000 };

export interface AdminFlags extends LoginFlags {
  readonly admin?: string;
  readonly host?: string;
  readonly json?: boolean;
}

/** URL of an admin port, with user and passcode if they are given. */
export class AdminUrl extends URL {
  /** PEM certificates of the trusted authorities; null selects those of Node.js. */
  readonly ca: Buffer | null;
  /** The virtual host that each request names. */
  virtualHost: string | undefined;
  /**
   * The nodes of the `lockstep cluster` that runs in the working directory. It is set only if the user has given no URL
   * and the default URL belongs to one of these nodes.
   */
  localNodes: LocalNodes | null = null;

  constructor(text: string, ca: Buffer | null) {
    super(text);
    this.ca = ca;
  }
}

/** Reads `--admin`, or else the environment. `HOST:PORT` is accepted too. @throws CommandError */
export function adminUrlOf(flags: AdminFlags): AdminUrl {
  const given = flags.admin ?? process.env['LOCKSTEP_ADMIN_URL'];
  const text = given ?? DEFAULT_ADMIN;
  const { login = '', passcode = '' } = credentials(flags, process.env);
  const ca = flags.ca === undefined ? null : readConfigOrExit(flags.ca, '--ca');
  // `new URL` would turn a port without a host into an IPv4 address.
  const port = /^(?:https?:\/\/)?(\d+)\/?$/.exec(text)?.[1];
  if (port !== undefined) {
    const message = `--admin: '${text}' has no host: write http://127.0.0.1:${port} for a node on this machine`;
    throw new CommandError(exitCodes.usage, message);
  }
  try {
    const url = new AdminUrl(text.includes('://') ? text : `http://${text}`, ca);
    url.virtualHost = flags.host;
    if (url.username === '') {
      url.username = encodeURIComponent(login);
      url.password = encodeURIComponent(passcode);
    }
    const nodes = given === undefined ? findRunningNodes(defaultClusterDirectory, url.host) : [];
    if (nodes.length > 0) url.localNodes = new LocalNodes(nodes);
    if (url.protocol === 'http:' || url.protocol === 'https:') return url;
  } catch {
    // The error below covers this case.
  }
  throw new CommandError(
    exitCodes.usage,
    `--admin: '${withoutCredentials(text)}': must be a URL such as ${DEFAULT_ADMIN}`,
  );
}

/** Returns the same login at another admin port. */
function withHost(url: AdminUrl, host: string): AdminUrl {
  return Object.assign(new AdminUrl(url.href, url.ca), { host });
}

interface ErrorAnswer {
  readonly reason?: string;
  readonly error?: string;
}

/**
 * Sends a request to the admin port of a node and returns the answer.
 * @throws CommandError with exit code 3 when the node is unreachable or silent, and 1 when it refuses or fails, with
 * its reason.
 */
export async function askAdmin(
  url: AdminUrl,
  method: 'GET' | 'POST' | 'DELETE',
  path: string,
  body?: object,
  answerMs: number = defaultAnswerMs,
  onHeaders: (headers: IncomingHttpHeaders) => void = () => {},
): Promise<unknown> {
  if (url.localNodes !== null)
    return url.localNodes.ask(method !== 'GET', (host) =>
      askAdmin(withHost(url, host), method, path, body, answerMs, onHeaders),
    );
  const response = await sendRequest(url, method, path, body, answerMs);
  onHeaders(response.headers);
  const answer = await readAnswer(response);
  if (isSuccess(response) && answer !== null) return answer;
  throw responseError(url, response, answer);
}

export interface AdminResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** Must be read. Fails with a CommandError when the node becomes silent or stops. */
  readonly body: AsyncIterable<Uint8Array>;
}

/** Sends a GET request to the admin port of a node and returns the response. @throws CommandError like `askAdmin` */
export async function readAdmin(url: AdminUrl, path: string): Promise<AdminResponse> {
  if (url.localNodes !== null) return url.localNodes.ask(false, (host) => readAdmin(withHost(url, host), path));
  const response = await sendRequest(url, 'GET', path, undefined, null);
  if (!isSuccess(response)) throw responseError(url, response, await readAnswer(response));
  return response;
}

function isSuccess({ status }: AdminResponse): boolean {
  return status >= 200 && status < 300;
}

/** Returns null if the body is not JSON. */
async function readAnswer({ body }: AdminResponse): Promise<unknown> {
  return parseJsonOrNull(await readText(body));
}

/** `answerMs`: timeout; null: none. The request and its response also fail when the node answers nothing at all. */
async function sendRequest(
  url: AdminUrl,
  method: string,
  path: string,
  body: object | undefined,
  answerMs: number | null,
): Promise<AdminResponse> {
  const unknown = method === 'GET' ? '' : '; it may still perform the request';
  const ending = new AbortController();
  const { signal } = ending;
  const giveUp = (why: string): void =>
    ending.abort(new CommandError(exitCodes.unreachable, `${url.host} ${why}${unknown}`));
  void waitForSilence(url, url.ca, method === 'GET' ? READ_LIMITS : CHANGE_LIMITS, signal).then((isSilent) => {
    const hint = 'its process is suspended or overloaded, or this is not the admin port of a node';
    if (isSilent) giveUp(`accepts connections but does not answer: ${hint}`);
  });
  if (answerMs !== null)
    void pause(answerMs, undefined, { signal }).then(
      () => giveUp(`did not complete the request within ${answerMs / 1000} s: look at its log`),
      () => {},
    );

  const target = new URL(path, url.origin);
  if (url.virtualHost !== undefined) target.searchParams.set('host', url.virtualHost);
  const headers = {
    ...(hasLogin(url) ? { authorization: basicAuthorization(url) } : {}),
    ...(body === undefined ? {} : { 'content-type': 'application/json' }),
  };
  const request = { url: target, ca: url.ca, method, headers, body: body && JSON.stringify(body), signal };
  const response = await sendHttp(request).catch((error: NodeJS.ErrnoException) => {
    ending.abort(connectionError(url, error));
    throw signal.reason;
  });
  async function* readBody(): AsyncGenerator<Uint8Array, void> {
    try {
      yield* response;
    } catch (error) {
      const why = `${url.host} stopped before its answer was complete: look at its log${unknown}`;
      throw signal.aborted ? signal.reason : new CommandError(exitCodes.failed, why, error);
    } finally {
      ending.abort();
    }
  }
  return { status: response.statusCode!, headers: response.headers, body: readBody() };
}

/** Explains why a request got no answer, with a remedy. */
function connectionError(url: URL, error: NodeJS.ErrnoException): CommandError {
  const { code = '', message } = error;
  if (/CERT|VERIFY|SIGNATURE|ISSUER/.test(code))
    return new CommandError(exitCodes.failed, `${url.host} is not trusted: ${message}; ${trustRemedy(error)}`, error);
  let hint = 'check that the node runs and that this is its admin port; `--admin URL` selects another';
  if (code === 'ECONNRESET' && url.protocol === 'http:')
    hint = `it closed the connection; if it uses HTTPS, try --admin https://${url.host}`;
  if (/wrong version number/.test(message)) hint = `it does not use TLS: try --admin http://${url.host}`;
  return new CommandError(exitCodes.unreachable, `cannot connect to ${url.host}: ${hint}`, error);
}

/** For responses that name no reason. */
const adviceByStatus: Readonly<Record<number, string>> = {
  408: 'the request stalled on its way; check the network, and run the command again',
  413: 'a proxy limits the size of requests (nginx: raise `client_max_body_size`)',
};

/** Converts a response that reports a failure into an error, whose `cause` is the HTTP status. */
function responseError(url: URL, response: AdminResponse, answer: unknown): CommandError {
  const { reason, error } = (answer ?? {}) as ErrorAnswer;
  if (response.status === 401) {
    const remedy = 'give --login and --passcode-file, or LOCKSTEP_LOGIN and LOCKSTEP_PASSCODE';
    return new CommandError(
      exitCodes.failed,
      `${url.host} requires a login: ${remedy}${hasLogin(url) ? ` (${reason})` : ''}`,
    );
  }
  const advice = adviceByStatus[response.status] ?? 'check that this is the admin port of a node';
  return new CommandError(
    exitCodes.failed,
    `${url.host}: ${reason ?? error ?? `it answered ${response.status}: ${advice}`}`,
    response.status,
  );
}

/** A token is a passcode without a login. */
function hasLogin({ username, password }: URL): boolean {
  return username !== '' || password !== '';
}

function basicAuthorization({ username, password }: URL): string {
  return `Basic ${Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`).toString('base64')}`;
}
