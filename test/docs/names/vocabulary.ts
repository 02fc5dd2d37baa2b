import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import manifest from '../../../package.json' with { type: 'json' };
import { KV_STATUS } from '../../../src/kv/server/kv-error.ts';
import { parseSurface } from '../../compatibility/api/surface.ts';
import { codeOf, type Page } from '../pages.ts';
import { type Mention, mentionsIn } from './mentions.ts';
import { PublicTypes } from './public-types.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));

/** The pages use these variable names for instances of these exports. */
const RECEIVERS: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    channel: ['Channel', 'PeerChannel'],
    client: ['ClusterClient'],
    clock: ['SimulatedClock'],
    context: ['DriverContext', 'ChannelContext'],
    control: ['ControlServer'],
    driver: ['HttpRpcDriver'],
    election: ['ElectionNode'],
    entry: ['Entry'],
    error: ['GraftError'],
    handler: ['Handler', 'ChanHandler'],
    host: ['ReplicaHost'],
    kv: ['KvClient'],
    map: ['ReplicatedMap'],
    members: ['ReplicaMembers'],
    network: ['MemoryNetwork'],
    node: ['Node'],
    pool: ['Pool'],
    ports: ['LogPorts'],
    replica: ['Replica'],
    voter: ['Voter'],
    world: ['World', 'PoolWorld'],
  }),
);

const REPOSITORY = ['src', 'test', 'scripts', 'bench', 'proto', 'deploy', 'examples', '.ci', 'vitest.config.ts'];

/**
 * Besides the public API, a page may name what is in the files that it describes. For a user's page, list only files that
 * define an interface which the API report lacks, such as a wire format or the output of a command.
 */
const SUBJECTS: readonly (readonly [pages: RegExp, paths: readonly string[]])[] = [
  [/^docs\/internals\/|^CONTRIBUTING|^test\/verification\/|^src\//, REPOSITORY],
  [/^test\/findings\//, ['test/findings']],
  [/^examples\//, ['examples']],
  [/guide\/recipes/, ['examples/recipes']],
  [/^deploy\/|^docs\/operations\/(?:deploying|membership)/, ['deploy']],
  [/glossary|reference\/(?:formats|grpc|http)/, ['proto']],
  [/reference\/formats/, ['src']],
  [/reference\/http/, ['src/transport/http/json-body.ts']],
  [/reference\/nats/, ['src/pool/buckets/jetstream/stream-settings.ts']],
  [/reference\/cli/, ['src/host/operations/group-waits.ts', 'src/transport/control/group-description.ts']],
  [/reference\/cli/, ['src/cli/commands/schedules.ts']],
  [/operations\/health/, ['src/cli/text']],
  [/operations\/monitoring|reference\/metrics/, ['deploy/prometheus']],
];

/** Decides which names exist, from the API report in test/compatibility/api. */
export class Vocabulary {
  readonly #types = new PublicTypes();
  readonly #surface = parseSurface(read('test/compatibility/api/surface.txt'));
  readonly #metrics = [...this.#surface.keys()].flatMap((subject) => /^metric (\w+)/.exec(subject)?.[1] ?? []);
  readonly #commands = [...this.#surface.keys()].flatMap((subject) => /^command (.*), flags/.exec(subject)?.[1] ?? []);
  readonly #words = new Set<string>([
    ...this.#types.exports.keys(),
    ...this.#types.members,
    ...this.#items(/^metric |, variables$/),
    ...this.#commands.flatMap((command) => command.split(' ')),
    ...Object.keys(KV_STATUS),
    // The variables that `graft run` sets for its program.
    ...(read('src/cli/run').match(/\bGRAFT_\w+(?=: )/g) ?? []),
    ...Object.keys(manifest.peerDependencies),
    ...(read('deploy/prometheus').match(/(?<=alert: )\w+/g) ?? []),
  ]);
  /** A new context has only the globals of the language, which do not depend on other tests. */
  readonly #globals = runInNewContext('globalThis');
  readonly #wordsByPath = new Map<string, ReadonlySet<string>>();

  /** Returns the mentions of a page that name nothing that its readers can use. */
  unknownIn(page: Page): readonly Mention[] {
    const subjects = SUBJECTS.filter(([pages]) => pages.test(page.path)).flatMap(([, paths]) => paths);
    const isInSubject = (word: string) => subjects.some((path) => this.#wordsOf(path).has(word));
    const declared = declaredIn(page);
    const isWord = (word: string) => this.#words.has(word) || declared.has(word) || isInSubject(word);
    return mentionsIn(page).filter((mention) => !this.#exists(mention, isWord, subjects.includes('src')));
  }

  #exists({ kind, name, owner }: Mention, isWord: (word: string) => boolean, mayBePrivate: boolean): boolean {
    switch (kind) {
      case 'script':
        return Object.hasOwn(manifest.scripts, name);
      case 'metric':
        return this.#metrics.some((metric) => (name.endsWith('_') ? metric.startsWith(name) : metric === name));
      case 'entry point':
        return this.#types.exportsOf(name) !== undefined;
      case 'import':
        return this.#types.exportsOf(owner)?.has(name) === true;
      case 'command':
        return name === 'graft' || this.#commandOf(name) !== undefined;
      case 'flag': {
        const command = owner === undefined ? '.*' : `${this.#commandOf(owner)}( --pool)?`;
        const flags = this.#items(new RegExp(`^command ${command}, flags`));
        return flags.includes(name) || flags.includes(`${name}=`) || (owner === undefined && isWord(name));
      }
      case 'constant':
        return isWord(name);
      case 'identifier': {
        const [first = '', ...path] = name.split('.');
        const isExport = this.#types.exports.has(first) && !mayBePrivate;
        const receivers = RECEIVERS.get(first) ?? (isExport ? [first] : undefined);
        if (receivers !== undefined) return receivers.some((type) => this.#types.hasPath(type, path));
        return (name.match(/\w+/g) ?? []).every(isWord) || this.#isBuiltIn(name);
      }
    }
  }

  #isBuiltIn(name: string): boolean {
    const [first = '', member] = name.replaceAll('()', '').split('.');
    return first in this.#globals && (member === undefined || member in Object(this.#globals[first]));
  }

  /** Finds the command whose flags apply. The report lists only the subcommands that begin a usage text. */
  #commandOf(words: string): string | undefined {
    const parent =
      /^graft (?:members(?= (?:update|promote|demote|remove)$)|groups(?= (?:show|move)$)|schedules(?= (?:list|runs|pause|resume|remove)\b)|trigger(?= ))/;
    return this.#commands.includes(words) ? words : parent.exec(words)?.[0];
  }

  #items(subjects: RegExp): readonly string[] {
    return [...this.#surface].flatMap(([subject, items]) => (subjects.test(subject) ? items : []));
  }

  /** Leaves out comment lines, where an outdated name can survive a rename. */
  #wordsOf(path: string): ReadonlySet<string> {
    const words =
      this.#wordsByPath.get(path) ??
      new Set(
        read(path)
          .replace(/^ *(?:\/\/|\/?\*).*/gm, '')
          .match(/--[a-z-]+|\w+/g),
      );
    this.#wordsByPath.set(path, words);
    return words;
  }
}

/** The declarations and quoted ids of a page's own examples. */
function declaredIn(page: Page): ReadonlySet<string> {
  const names = /(?<=\b(?:const|let|function|class|interface) )\w+|(?<=')[a-z][a-z\d]*(?=')/g;
  return new Set(codeOf(page).blocks.join('\n').match(names));
}

/** Reads a file, or the code below a folder. This test is left out, since it is full of names that do not exist. */
function read(path: string): string {
  if (/\w\.\w+$/.test(path)) return readFileSync(root + path, 'utf8');
  return readdirSync(root + path, { withFileTypes: true })
    .map((entry) => {
      const child = `${path}/${entry.name}`;
      if (/\.md$|node_modules|^test\/(?:fixtures|docs\/names)/.test(child)) return '';
      return entry.isDirectory() ? read(child) : readFileSync(root + child, 'utf8');
    })
    .join('\n');
}
