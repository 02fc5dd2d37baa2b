import { readdir, readFile } from 'node:fs/promises';

const SOURCE = new URL('../../src/', import.meta.url);
const API_REPORT = new URL('../compatibility/api/types.api.md', import.meta.url);

/** The members of a type, read from whichever source file declares it, up to the next empty line. */
export async function membersOf(declaration: RegExp, member: RegExp): Promise<readonly string[]> {
  for (const file of await readdir(SOURCE, { recursive: true })) {
    if (!file.endsWith('.ts')) continue;
    const source = await readFile(new URL(file, SOURCE), 'utf8');
    const start = source.search(declaration);
    if (start < 0) continue;
    const [body = ''] = source.slice(start).split('\n\n');
    return [...body.matchAll(member)].map(([, name = '']) => name);
  }
  throw new Error(`no file in src/ matches ${declaration}`);
}

/** The fields of a public interface, including inherited ones, according to the API report. */
export async function publicFieldsOf(name: string): Promise<readonly string[]> {
  const report = await readFile(API_REPORT, 'utf8');
  const [, head, body] = new RegExp(`^interface ${name}\\b([^{]*)\\{$(.*?)^\\}`, 'ms').exec(report) ?? [];
  if (head === undefined || body === undefined) throw new Error(`the API report has no interface ${name}`);
  // Type parameters, nested one level deep, can have an `extends` of their own.
  const [, ...parents] = `${name}${head}`.replace(/<(?:[^<>]|<[^<>]*>)*>/g, '').match(/\b(?!extends\b)\w+/g) ?? [];
  const inherited = await Promise.all(parents.map(publicFieldsOf));
  return [...inherited.flat(), ...(body.match(/(?<=^ {4}readonly )\w+/gm) ?? [])];
}
