/** The libraries whose example programs the tests run. */
import { homedir } from 'node:os';
import { join } from 'node:path';

export type Role = 'consumer' | 'producer';

export interface Library {
  readonly name: string;
  /** Its folder in `examples`. */
  readonly folder: string;
  /** The main file of a program in that folder, and the command that runs it there. */
  readonly file: (role: Role) => string;
  readonly command: (file: string) => readonly string[];
  /** How many connections an idle program has. Default: 1. */
  readonly connections?: number;
  /** Matches the line for each further attempt, if the library prints the reason of a refusal only once. */
  readonly furtherAttempt?: RegExp;
  /** A statement that takes a minute if the message's body is `long`. It follows the one that prints the body. */
  readonly longJob: string;
}

const inJavaScript = (name: string, body: string): Library => ({
  name,
  folder: 'javascript',
  file: (role) => `${name}-${role}.js`,
  command: (file) => [process.execPath, file],
  longJob: `if (${body} === 'long') await new Promise((resolve) => setTimeout(resolve, 60_000));`,
});

const inPython = (name: string, python: string): Library => ({
  name,
  folder: 'python',
  file: (role) => `${role}.py`,
  command: (file) => [python, file],
  longJob: '; import time; time.sleep(60 if frame.body == "long" else 0)',
});

/** `.ci/examples` installs the newest stomp.py there. */
const pythonPrefix = process.env['PYTHON_PREFIX'] ?? join(homedir(), '.cache/lockstep/python');

export const libraries: readonly Library[] = [
  inPython('stomp.py', '/usr/bin/python3'),
  inPython('the newest stomp.py', join(pythonPrefix, 'bin/python')),
  {
    name: 'ruby',
    folder: 'ruby',
    file: (role) => `${role}.rb`,
    command: (file) => ['/usr/bin/ruby', file],
    longJob: "; sleep 60 if message.body == 'long'",
  },
  {
    name: 'Net::Stomp',
    folder: 'perl',
    file: (role) => `${role}.pl`,
    command: (file) => ['/usr/bin/perl', file],
    longJob: "sleep 60 if $frame->body eq 'long';",
  },
  {
    name: 'php-stomp',
    folder: 'php',
    file: (role) => `${role}.php`,
    command: (file) => ['/usr/bin/php', file],
    longJob: "if ($frame->body === 'long') sleep(60);",
  },
  {
    name: 'go-stomp',
    folder: 'go',
    file: (role) => `${role}/main.go`,
    command: (file) => ['sh', '-c', `GOPROXY=off go build -ldflags='-s -w' -o program ${file} && exec ./program`],
    longJob: '; if string(message.Body) == "long" { time.Sleep(time.Minute) }',
  },
  inJavaScript('stompit', 'body'),
  inJavaScript('stompjs', 'message.body'),
  inJavaScript('rx-stomp', 'message.body'),
];

/** Returns the source of a consumer whose handler, if it is JavaScript, can use `await`. */
export function withAsyncHandler(source: string): string {
  return source.replace(/\((?:message|readError, body)\) =>/, 'async $&');
}
