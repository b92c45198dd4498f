/** The libraries whose example programs the tests run. */

export type Role = 'consumer' | 'producer';

export interface Library {
  readonly name: string;
  /** Its folder in `examples`. */
  readonly folder: string;
  /** The command that runs a program in that folder. */
  readonly command: (role: Role) => readonly string[];
  /** A statement that takes a minute if the message's body is `long`. It follows the one that prints the body. */
  readonly longJob: string;
}

const inJavaScript = (name: string, body: string): Library => ({
  name,
  folder: 'javascript',
  command: (role) => [process.execPath, `${name}-${role}.js`],
  longJob: `if (${body} === 'long') await new Promise((resolve) => setTimeout(resolve, 60_000));`,
});

export const libraries: readonly Library[] = [
  {
    name: 'stomp.py',
    folder: 'python',
    command: (role) => ['/usr/bin/python3', `${role}.py`],
    longJob: '; import time; time.sleep(60 if frame.body == "long" else 0)',
  },
  {
    name: 'ruby',
    folder: 'ruby',
    command: (role) => ['/usr/bin/ruby', `${role}.rb`],
    longJob: "; sleep 60 if message.body == 'long'",
  },
  {
    name: 'Net::Stomp',
    folder: 'perl',
    command: (role) => ['/usr/bin/perl', `${role}.pl`],
    longJob: "sleep 60 if $frame->body eq 'long';",
  },
  {
    name: 'php-stomp',
    folder: 'php',
    command: (role) => ['/usr/bin/php', `${role}.php`],
    longJob: "if ($frame->body === 'long') sleep(60);",
  },
  inJavaScript('stompit', 'body'),
  inJavaScript('stompjs', 'message.body'),
  inJavaScript('rx-stomp', 'message.body'),
];

/** Returns the source of a consumer whose handler, if it is JavaScript, can use `await`. */
export function withAsyncHandler(source: string): string {
  return source.replace(/\((?:message|readError, body)\) =>/, 'async $&');
}
