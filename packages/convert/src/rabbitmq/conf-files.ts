import { refuse } from '../input-files.ts';
import type { InputFile } from '../input-files.ts';
import { HIDDEN, SECRET_NAME } from '../report.ts';
import type { Report, Verdict } from '../report.ts';

export interface ConfSetting {
  readonly file: InputFile;
  readonly line: number;
  /** In the notation of `rabbitmq.conf`. */
  readonly key: string;
  readonly value: string;
}

function readConf(file: InputFile): readonly ConfSetting[] {
  return file.text.split('\n').flatMap((text, i) => {
    if (/^\s*(?:#|$)/.test(text)) return [];
    const [, key, quoted, plain = ''] = /^\s*([^\s=#]+)\s*=\s*(?:'(.*)'\s*(?:#.*)?$|([^#]*))/.exec(text) ?? [];
    if (key === undefined)
      refuse(`${file.path}:${i + 1}`, 'the line is not KEY = VALUE: correct it, or fill in the template');
    return [{ file, line: i + 1, key, value: quoted ?? plain.trim() }];
  });
}

type Term = string | { readonly line: number; readonly isTuple: boolean; readonly items: readonly Term[] };

function parseTerms({ path, text }: InputFile): Term {
  const open = [{ line: 1, isTuple: false, items: [] as Term[] }];
  let line = 1;
  for (const [token] of text.matchAll(/%.*|\n|"(?:[^"\\]|\\.)*"|'[^']*'|[[\]{}]|[^\s,%"'[\]{}<>]+/g)) {
    if (token === '[' || token === '{') {
      const term = { line, isTuple: token === '{', items: [] };
      open.at(-1)!.items.push(term);
      open.push(term);
    } else if (token === ']' || token === '}') open.pop();
    else if (!/^[%\n]/.test(token))
      open.at(-1)!.items.push(token.replace(/^(["'])(.*)\1$/s, '$2').replace(/\\(["\\])/g, '$1'));
    line += token.split('\n').length - 1;
    if (open.length === 0 || open.length > 64) break;
  }
  if (open.length !== 1) refuse(`${path}:${line}`, 'not valid Erlang terms: the brackets do not match');
  return open[0]!.items[0] ?? '';
}

/** Keys of `rabbitmq.config` and `advanced.config` that have another name in `rabbitmq.conf`. */
const RENAMED: readonly (readonly [RegExp, string])[] = [
  [/^rabbit\./, ''],
  [/^rabbitmq_/, ''],
  [/(tcp|ssl)_listeners/, 'listeners.$1'],
  [/^stomp\.default_user\.login$/, 'stomp.default_user'],
  [/^stomp\.default_user\.passcode$/, 'stomp.default_pass'],
  [/^web_stomp\.(tcp|ssl)_config/, 'web_stomp.$1'],
  [/^web_stomp\.port$/, 'web_stomp.tcp.port'],
];

/**
 * Reads the older format, a list of `{APPLICATION, [{KEY, VALUE}]}`, and returns its settings in the notation of
 * `rabbitmq.conf`.
 */
function readTerms(file: InputFile): readonly ConfSetting[] {
  const textOf = (term: Term): string =>
    typeof term === 'string' ? term : term.items.map(textOf).join(term.isTuple ? ':' : ', ');
  const flatten = (term: Term, path: string, line: number): readonly ConfSetting[] => {
    const key = RENAMED.reduce((name, [old, replacement]) => name.replace(old, replacement), path);
    const setting = (name: string, value: string): ConfSetting => ({ file, line, key: name, value });
    if (typeof term === 'string' || term.isTuple) return [setting(key, textOf(term))];
    if (key === 'loopback_users')
      return [setting(key, 'none'), ...term.items.map((user) => setting(`${key}.${textOf(user)}`, 'true'))];
    if (/listeners\.(?:tcp|ssl)$|^auth_backends$/.test(key)) {
      return term.items.length === 0
        ? [setting(key, 'none')]
        : term.items.map((item, i) => setting(`${key}.${i + 1}`, textOf(item)));
    }
    const pairs = term.items.flatMap((item) =>
      typeof item !== 'string' && item.isTuple && item.items.length === 2 ? [item] : [],
    );
    if (pairs.length === 0 || pairs.length < term.items.length) return [setting(key, textOf(term))];
    return pairs.flatMap(({ items: [name, value], line: pairLine }) =>
      flatten(value!, `${path}${path === '' ? '' : '.'}${textOf(name!)}`, pairLine),
    );
  };
  return flatten(parseTerms(file), '', 1)
    .filter(({ key }) => key !== '' || file.name === 'enabled_plugins')
    .map((one) => ({ ...one, key: one.key || 'enabled_plugins' }));
}

/** The settings of `rabbitmq.conf` and of the files with Erlang terms. It remembers which of them are in the report. */
export class Conf {
  readonly #settings = new Map<string, ConfSetting>();
  readonly #unreported = new Set<ConfSetting>();
  readonly #report: Report;

  /** @throws CommandError */
  constructor(files: readonly InputFile[], report: Report) {
    this.#report = report;
    for (const file of files) {
      const hasTerms = /^\s*\[/.test(file.text.replace(/^\s*%.*/gm, ''));
      for (const setting of hasTerms ? readTerms(file) : readConf(file)) {
        this.report(this.#settings.get(setting.key), ['unneeded', 'A later line replaces it.']);
        this.#settings.set(setting.key, setting);
        this.#unreported.add(setting);
      }
    }
  }

  get(key: string): ConfSetting | undefined {
    return this.#settings.get(key);
  }

  find(key: RegExp): readonly ConfSetting[] {
    return [...this.#settings.values()].filter((setting) => key.test(setting.key));
  }

  report(setting: ConfSetting | undefined, verdict: Verdict): void {
    if (setting === undefined) return;
    const { file, line, key, value } = setting;
    this.#unreported.delete(setting);
    this.#report.add(
      `${file.name}:${line}`,
      `${key} = ${SECRET_NAME.test(`${key} ${value}`) || /bind|signing|^auth_oauth2\..*key/.test(key) ? HIDDEN : value}`,
      verdict,
    );
  }

  reportRest(explain: (setting: ConfSetting) => Verdict): void {
    for (const setting of [...this.#unreported]) this.report(setting, explain(setting));
  }
}
