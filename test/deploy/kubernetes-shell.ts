import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';

import { runCommand } from '../package/run-command.ts';
import { renderInstallation } from './helm.ts';
import type { ImitatedNamespace } from './imitated-namespace.ts';
import { parseManifests, root } from './manifests.ts';

/** Shell functions for `kubectl` and `helm`, which pass their directory, arguments and input to the test. */
const functions = `
call() {
  curl -sS --fail-with-body --noproxy '*' --header "words: $(printf '%s\\n' "$PWD" "$@" | base64 -w0)" --data-binary @- $url
}
kubectl() { call kubectl "$@"; }
helm() { call helm "$@"; }
exec < /dev/null`;

const options = {
  'from-literal': { type: 'string', multiple: true },
  'from-file': { type: 'string' },
  'dry-run': { type: 'string' },
  output: { type: 'string', short: 'o' },
  filename: { type: 'string', short: 'f' },
  patch: { type: 'string' },
  selector: { type: 'string' },
  container: { type: 'string' },
  stdin: { type: 'boolean' },
  image: { type: 'string' },
  restart: { type: 'string' },
  command: { type: 'boolean' },
  for: { type: 'string' },
  timeout: { type: 'string' },
  now: { type: 'boolean' },
} as const;

interface Call {
  readonly directory: string;
  readonly args: string[];
  readonly input: string;
}

interface Secret {
  readonly name: string;
  readonly stringData: Readonly<Record<string, string>>;
}

/** Runs commands in a shell whose `kubectl` and `helm` act on the namespace. They know only what the manual uses. */
export async function runInShell(namespace: ImitatedNamespace, commands: string): Promise<string> {
  const server = createServer((request, response) => {
    const words = Buffer.from(String(request.headers['words']), 'base64').toString();
    const [directory = '', program, ...args] = words.trimEnd().split('\n');
    text(request)
      .then((input) => (program === 'helm' ? helm : kubectl)(namespace, { directory, args, input }))
      .then((output) => response.end(output))
      .catch((error: unknown) => response.writeHead(500).end(`${String(error)}\n`));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const script = `url=http://127.0.0.1:${(server.address() as AddressInfo).port}\n${functions}\n${commands}`;
    return await runCommand(['bash', '-eo', 'pipefail', '-c', script], { cwd: namespace.hosts.shared });
  } finally {
    server.close();
  }
}

async function helm(namespace: ImitatedNamespace, { directory, args: [verb = '', ...args] }: Call): Promise<string> {
  if (!['install', 'upgrade'].includes(verb)) throw new Error(`helm ${verb} is not imitated`);
  await namespace.apply(parseManifests(renderInstallation(args, directory)));
  if (args.includes('--wait')) await namespace.ready();
  return '';
}

async function kubectl(namespace: ImitatedNamespace, { directory, args, input }: Call): Promise<string> {
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  const [verb, pod = '', ...command] = positionals;
  if (verb === 'exec') {
    const { code, stdout, stderr } = await namespace
      .pod(pod)
      .exec(command, values.stdin ? input : '', values.container);
    if (code !== 0) throw new Error(`exit code ${code}: ${stdout}${stderr}`);
    return stdout;
  }
  if (verb === 'run' && values.command === true) {
    namespace.addIdlePod(pod, values.image!);
    return '';
  }
  const name = `Secret/${positionals.at(-1)}`;
  const { release } = namespace;
  switch ([...positionals, values.selector].join(' ').trimEnd()) {
    case `create secret generic ${release}`:
    case `create secret generic ${release}-tls`: {
      const literals = (values['from-literal'] ?? []).map((pair) => pair.split('=') as [string, string]);
      const files = values['from-file'] === undefined ? [] : readFolder(join(directory, values['from-file']));
      const stringData = Object.fromEntries([...literals, ...files]);
      if (values['dry-run'] === 'client') return JSON.stringify({ name, stringData });
      namespace.store(name, stringData);
      break;
    }
    case 'replace': {
      const secret = JSON.parse(input) as Secret;
      namespace.store(secret.name, secret.stringData);
      break;
    }
    case `patch secret ${release}`:
      namespace.store(name, { ...namespace.stores.get(name), ...(JSON.parse(values.patch!) as Secret).stringData });
      break;
    case 'apply':
      await namespace.apply(parseManifests(readFileSync(join(root, values.filename!), 'utf8')));
      break;
    case `rollout status statefulset/${release}`:
      await namespace.ready();
      break;
    case `rollout restart statefulset/${release}`:
      await namespace.replaceInTurn();
      break;
    case `delete pod app.kubernetes.io/name=${release}`:
      await namespace.replaceAll();
      break;
    case `get pod ${release}-0`:
      if (values.output !== 'jsonpath={.spec.containers[0].image}') throw new Error(`${values.output} is not imitated`);
      return namespace.image;
    case 'wait pod restore':
      namespace.pod('restore');
      break;
    case 'delete pod restore':
      namespace.deleteIdlePod('restore');
      break;
    default:
      throw new Error(`kubectl ${args.join(' ')} is not imitated`);
  }
  return '';
}

function readFolder(folder: string): readonly (readonly [string, string])[] {
  return readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')]);
}
