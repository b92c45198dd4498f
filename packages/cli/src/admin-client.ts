import { get } from 'node:http';
import { get as getSecurely } from 'node:https';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

import { nameCertificateDates } from '@lockstep/client/connection';
import { credentials, readConfigOrExit, trustRemedy } from '@lockstep/config';
import type { LoginFlags } from '@lockstep/config';
import { withoutCredentials } from '@lockstep/kernel';
import { CommandError, exitCodes } from '@lockstep/platform/program';

import { defaultClusterDirectory, findRunningNodes } from './cluster/cluster-file.ts';
import { LocalNodes } from './cluster/local-nodes.ts';

const DEFAULT_ADMIN = 'http://127.0.0.1:8161';
/** Timeout of a request. A membership change waits for a master and for a majority's disks. */
const ANSWER_MS = 20_000;
/**
 * Limits for nodes that answer nothing. Changes wait longer, because it stays unknown whether the node performs them.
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
  /** Not null if the URL is the default, and belongs to the cluster that runs in the working directory. */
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
  answerMs: number = ANSWER_MS,
  onHeaders: (headers: Headers) => void = () => {},
): Promise<unknown> {
  if (url.localNodes !== null)
    return url.localNodes.ask(method !== 'GET', (host) =>
      askAdmin(withHost(url, host), method, path, body, answerMs, onHeaders),
    );
  const answered = new AbortController();
  try {
    const response = await sendRequest(url, method, path, body, answerMs, answered.signal);
    onHeaders(response.headers);
    const answer = await readAnswer(response);
    if (response.ok && answer !== null) return answer;
    throw responseError(url, response, answer);
  } finally {
    answered.abort();
  }
}

/**
 * Sends a GET request to the admin port of a node and returns the response. Its body must be read, and fails with a
 * CommandError when the node becomes silent.
 * @throws CommandError like `askAdmin`
 */
export async function readAdmin(
  url: AdminUrl,
  path: string,
): Promise<{ readonly headers: Headers; readonly body: AsyncIterable<Uint8Array> }> {
  if (url.localNodes !== null) return url.localNodes.ask(false, (host) => readAdmin(withHost(url, host), path));
  const answered = new AbortController();
  try {
    const response = await sendRequest(url, 'GET', path, undefined, null, answered.signal);
    const { ok, headers, body } = response;
    if (!ok || body === null) throw responseError(url, response, await readAnswer(response));
    return { headers, body: readBody(body, answered) };
  } catch (error) {
    answered.abort();
    throw error;
  }
}

async function* readBody(body: AsyncIterable<Uint8Array>, answered: AbortController): AsyncGenerator<Uint8Array, void> {
  try {
    yield* body;
  } finally {
    answered.abort();
  }
}

/** Returns null if the body is not JSON. */
async function readAnswer(response: Response): Promise<unknown> {
  try {
    return await response.json();
  } catch (error) {
    if (error instanceof CommandError) throw error;
    return null;
  }
}

/**
 * `answerMs`: timeout; null: none. Until `answered` is aborted, the request and its response fail with a CommandError
 * when the node answers nothing at all.
 */
async function sendRequest(
  url: AdminUrl,
  method: string,
  path: string,
  body: object | undefined,
  answerMs: number | null,
  answered: AbortSignal,
): Promise<Response> {
  const request = url.protocol === 'https:' ? await fetchTrusting(url.ca) : fetch;
  const silence = new AbortController();
  const unknown = method === 'GET' ? '' : '; it may still perform the request';
  void waitForSilence(url, url.ca, method === 'GET' ? READ_LIMITS : CHANGE_LIMITS, answered).then((isSilent) => {
    const hint = `its process is suspended or overloaded, or this is not the admin port of a node${unknown}`;
    const text = `${url.host} accepts connections but does not answer: ${hint}`;
    if (isSilent) silence.abort(new CommandError(exitCodes.unreachable, text));
  });
  const timeout = answerMs === null ? [] : [AbortSignal.timeout(answerMs)];
  const target = new URL(path, url.origin);
  if (url.virtualHost !== undefined) target.searchParams.set('host', url.virtualHost);
  try {
    return await request(target, {
      method,
      signal: AbortSignal.any([silence.signal, ...timeout]),
      headers: {
        ...(hasLogin(url) ? { authorization: basicAuthorization(url) } : {}),
        ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  } catch (error) {
    if (error instanceof CommandError) throw error;
    if (error instanceof Error && error.name === 'TimeoutError') {
      const text = `${url.host} did not complete the request within ${answerMs! / 1000} s: look at its log${unknown}`;
      throw new CommandError(exitCodes.unreachable, text, error);
    }
    throw connectionError(url, error);
  }
}

/** The built-in `fetch` only trusts the authorities that are known when the process starts. */
async function fetchTrusting(ca: Buffer | null): Promise<typeof fetch> {
  const { Agent, buildConnector, fetch: request } = await import('undici');
  // Contrary to its type, a connector returns its socket.
  const connect = buildConnector(ca === null ? {} : { ca }) as (...args: unknown[]) => Socket;
  const dispatcher = new Agent({ connect: (...args) => nameCertificateDates(connect(...args)) });
  return ((url: URL, init: Parameters<typeof request>[1]) =>
    request(url, { ...init, dispatcher })) as unknown as typeof fetch;
}

/** Explains why a request got no answer, with a remedy. */
function connectionError(url: URL, error: unknown): CommandError {
  const cause = (error as { readonly cause?: NodeJS.ErrnoException }).cause;
  const code = cause?.code ?? '';
  if (url.protocol === 'https:' && /CERT|VERIFY|SIGNATURE|ISSUER/.test(code)) {
    const why = `${url.host} is not trusted: ${cause?.message}; ${trustRemedy(cause)}`;
    return new CommandError(exitCodes.failed, why, error);
  }
  let hint = 'check that the node runs and that this is its admin port; `--admin URL` selects another';
  if (code === 'UND_ERR_SOCKET') hint = `it closed the connection; if it uses HTTPS, try --admin https://${url.host}`;
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER') hint = `it does not use TLS: try --admin http://${url.host}`;
  return new CommandError(exitCodes.unreachable, `cannot connect to ${url.host}: ${hint}`, error);
}

function responseError(url: URL, response: Response, answer: unknown): CommandError {
  const { reason, error } = (answer ?? {}) as ErrorAnswer;
  if (response.status === 401) {
    const remedy = 'give --login and --passcode-file, or LOCKSTEP_LOGIN and LOCKSTEP_PASSCODE';
    return new CommandError(
      exitCodes.failed,
      `${url.host} requires a login: ${remedy}${hasLogin(url) ? ` (${reason})` : ''}`,
    );
  }
  const advice =
    response.status === 413
      ? 'a proxy limits the size of requests (nginx: raise `client_max_body_size`)'
      : 'check that this is the admin port of a node';
  return new CommandError(
    exitCodes.failed,
    `${url.host}: ${reason ?? error ?? `it answered ${response.status}: ${advice}`}`,
  );
}

/** A token is a passcode without a login. */
function hasLogin({ username, password }: URL): boolean {
  return username !== '' || password !== '';
}

function basicAuthorization({ username, password }: URL): string {
  return `Basic ${Buffer.from(`${decodeURIComponent(username)}:${decodeURIComponent(password)}`).toString('base64')}`;
}

export interface SilenceLimits {
  /** Pause before each of the small requests. */
  readonly pauseMs: number;
  /** Time without an answer that counts as silence. */
  readonly silenceMs: number;
}

/**
 * Sends a node small requests while it works on another one. Resolves with true when it accepts a connection but then
 * sends nothing, as a suspended process does, and with false when `signal` is aborted.
 */
export async function waitForSilence(
  url: URL,
  ca: Buffer | null,
  { pauseMs, silenceMs }: SilenceLimits,
  signal: AbortSignal,
): Promise<boolean> {
  while (!signal.aborted) {
    await pause(pauseMs, undefined, { signal }).catch(() => {});
    if (!signal.aborted && (await isSilent(url, ca, silenceMs, signal))) return true;
  }
  return false;
}

function isSilent(
  { protocol, origin }: URL,
  ca: Buffer | null,
  silenceMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  return new Promise((resolve) => {
    let isConnected = false;
    const options = { agent: false, signal, ...(ca === null ? {} : { ca }) };
    const request = (protocol === 'https:' ? getSecurely : get)(new URL('/healthz', origin), options);
    const timer = setTimeout(() => end(isConnected), silenceMs);
    const end = (isNodeSilent: boolean): void => {
      clearTimeout(timer);
      resolve(isNodeSilent);
      request.destroy();
    };
    request.on('socket', (socket) => socket.once('connect', () => (isConnected = true)));
    request.on('response', () => end(false));
    // An error is an answer too, such as that of a port for another protocol.
    request.on('error', () => end(false));
  });
}
