import { GraftError } from '../base/errors.ts';

// better-sqlite3 has no authorizer, and a PRAGMA takes effect as soon as it is prepared. So the few statements that cannot
// be replicated are recognized by their keywords. Everything else is left to SQLite.

/** Comments, strings, quoted names, words and single characters. */
const TOKEN = /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|(?!\ufeff)[\w$\u0080-\uffff]+|\S/g;

export interface ScriptStatement {
  readonly text: string;
  /** Its tokens in upper case, each followed by a space. Comments are gone, a string is `'`, and a quoted name is `"NAME`. */
  readonly outline: string;
}

/** Splits at semicolons, except inside a trigger, which ends with `; END`. Empty statements are dropped. */
export function splitScript(script: string): ScriptStatement[] {
  const statements: ScriptStatement[] = [];
  let [start, outline] = [0, ''];
  for (const { 0: token, index } of script.matchAll(TOKEN)) {
    if (token === ';' && (!/^CREATE (TEMP\w* )?TRIGGER /.test(outline) || outline.endsWith('; END '))) {
      if (outline !== '') statements.push({ text: script.slice(start, index), outline });
      [start, outline] = [index + 1, ''];
    } else outline += outlineToken(token);
  }
  return outline === '' ? statements : [...statements, { text: script.slice(start), outline }];
}

function outlineToken(token: string): string {
  if (/^(--|\/\*)/.test(token)) return '';
  // SQLite also accepts a string literal as the name of a table.
  if (token.startsWith("'") && !/^'graft(_migrations|_command)?'$/i.test(token)) return "' ";
  const isQuoted = /^['"`[]/.test(token);
  const name = isQuoted ? `"${token.slice(1, -1).replace(/\W/g, '_')}` : token;
  return `${name.toUpperCase()} `;
}

/** Returns the outline of the first statement. The driver rejects a text that has several. */
export function sqlOutline(text: string): string {
  return splitScript(text)[0]?.outline.replace(/^EXPLAIN (QUERY PLAN )?/, '') ?? '';
}

/** The pragmas that only inspect the content, or whose value is stored in the transaction. */
const CONTENT_PRAGMAS =
  '(USER_VERSION|APPLICATION_ID|TABLE_X?INFO|INDEX_(LIST|X?INFO)|FOREIGN_KEY_(LIST|CHECK)|(INTEGRITY|QUICK)_CHECK) ';

type Refusal = readonly [outline: RegExp, reason: string];

export const IMPORT_GUIDE = 'docs/operations/sqlite.md#importing-an-existing-database';

const ANYWHERE: readonly Refusal[] = [
  [/^PRAGMA WRITABLE_SCHEMA /, `this PRAGMA is not replicated: if it is part of a dump, see ${IMPORT_GUIDE}`],
  [
    /^PRAGMA (\S+ \. )?"?(DEFER_)?FOREIGN_KEYS /,
    'foreign keys cannot be switched inside a command: put the statements into `migrations`',
  ],
  [
    new RegExp(`^PRAGMA (?!(MAIN \\. )?${CONTENT_PRAGMAS})`),
    'this PRAGMA concerns one connection or file, and is not replicated: remove it, or read it with SELECT * FROM pragma_NAME',
  ],
  [
    /^(BEGIN|COMMIT|END|ROLLBACK(?! (TRANSACTION )?TO )) /,
    'each command is a transaction already: remove it, and throw to undo a command',
  ],
  [/^(ATTACH|DETACH|VACUUM) /, 'it works on files, which are not replicated: remove it'],
];
const IN_COMMANDS: readonly Refusal[] = [
  ...ANYWHERE,
  [
    /\b(TABLE|EXISTS|INTO|UPDATE( OR \w+)?|(?<!DISTINCT )FROM|JOIN|ON|TO|SAVEPOINT|RELEASE) ("?(MAIN|TEMP) \. )?"?GRAFT(_MIGRATIONS|_COMMAND)? /,
    'the names graft, graft_migrations and graft_command belong to the replica: leave them out',
  ],
  [
    new RegExp(`\\b(FROM|JOIN|USING) "?(DBSTAT |PRAGMA_(?!${CONTENT_PRAGMAS}))`),
    'its result differs between replicas: run it in a read',
  ],
];
export const ONLY_COMMANDS_WRITE = 'only a command may write: use propose(), and do not await inside execute()';
const IN_READS: readonly Refusal[] = [...ANYWHERE, [/^(SAVEPOINT|RELEASE|ROLLBACK) /, ONLY_COMMANDS_WRITE]];

/** @throws GraftError `INVALID_VALUE`. */
export function assertReplicable(outline: string, place: 'command' | 'read'): void {
  const refusal = (place === 'command' ? IN_COMMANDS : IN_READS).find(([pattern]) => pattern.test(outline));
  if (refusal !== undefined) throw statementRejected(outline, refusal[1]);
}

/** Returns only the first words, since the values may be secret. */
export function describeStatement(outline: string): string {
  return `the statement ${/^("?[A-Z_]\w{0,63} ){0,3}/.exec(outline)?.[0].replaceAll('"', '')}...`;
}

export function statementRejected(outline: string, reason: string): GraftError {
  return new GraftError('INVALID_VALUE', `${describeStatement(outline)} was rejected, because ${reason}`);
}

/** Whether it has a clause that acts on the whole transaction, and so would affect the other commands of a batch. */
export function needsOwnTransaction(outline: string): boolean {
  return / (OR|CONFLICT|RAISE \() ROLLBACK | INITIALLY DEFERRED /.test(outline);
}

/** Returns the names before a parenthesis in an index or in generated columns, which include all functions called there. */
export function functionsInDerivedData(outline: string): string[] {
  const isIndex = /^CREATE (UNIQUE )?INDEX /.test(outline);
  if (!isIndex && !/^(CREATE|ALTER) (TEMP\w* )?TABLE /.test(outline)) return [];
  const names: string[] = [];
  let [depth, previous] = [isIndex ? 1 : 0, ''];
  for (const token of outline.split(' ')) {
    if (token === '(' && (depth > 0 || previous === 'AS')) {
      names.push(previous.replace('"', '').toLowerCase());
      depth += 1;
    } else if (token === ')' && depth > 0) depth -= 1;
    previous = token;
  }
  return names;
}

/** Returns the table of an INSERT or UPDATE, and otherwise ''. */
export function writtenTable(outline: string): string {
  return /(?:^| )(?:INTO|UPDATE(?: OR \w+)?) (?:\S+ \. )?"?(\w+) /.exec(outline)?.[1] ?? '';
}
