// The wire code in the repository is the one that the files in proto/ say, and it runs where code generation is forbidden.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { fileDirectory } from '../support/temporary-files.ts';

const project = fileURLToPath(new URL('../../', import.meta.url));
const codec = import.meta.resolve('../../src/election/wire/codec.ts');
const scratch = fileDirectory();

const GENERATED = [
  'election/wire/graft.pb.ts',
  'host/wire/host.pb.ts',
  'pool/wire/pool.pb.ts',
  'replica/wire/replica.pb.ts',
];

test.each(GENERATED)('%s is what `npm run generate` writes now', (file) => {
  execFileSync(process.execPath, [join(project, 'scripts/generate-wire.mjs'), scratch]);
  const committed = readFileSync(join(project, 'src', file), 'utf8');
  expect(readFileSync(join(scratch, file), 'utf8'), 'stale: run `npm run generate`').toBe(committed);
});

const DECODE_A_HEARTBEAT = `
  const { decodeFrame, encodeFrame } = await import(${JSON.stringify(codec)});
  const heartbeat = { kind: 'heartbeat', term: 7, leader: 'a', round: 1, heir: undefined, incarnation: 2 ** 48 - 1 };
  console.log(decodeFrame(encodeFrame(heartbeat)).leader);
`;

function run(program: string, ...flags: readonly string[]): string {
  const options = [...flags, '--input-type=module', '--eval', program];
  return execFileSync(process.execPath, options, { cwd: project, encoding: 'utf8', stdio: 'pipe' });
}

test('a message is encoded and decoded under --disallow-code-generation-from-strings', () => {
  expect(run(DECODE_A_HEARTBEAT, '--disallow-code-generation-from-strings')).toBe('a\n');
});

test('mutant: that flag does stop a program that generates code', () => {
  expect(() => run("new Function('return 1')()", '--disallow-code-generation-from-strings')).toThrow(
    /Code generation from strings disallowed/,
  );
});

test('terms are exact in a process whose application took `Long` from protobufjs', () => {
  const program = `
    const { default: protobuf } = await import('protobufjs/minimal.js');
    protobuf.util.Long = undefined;
    protobuf.configure();
    const { decodeMessage, encodeMessage } = await import(${JSON.stringify(codec)});
    for (const term of [1, 2 ** 49, Number.MAX_SAFE_INTEGER]) {
      const message = decodeMessage('timeoutNow', encodeMessage({ kind: 'timeoutNow', term, leader: 'a' }));
      console.log(message.term);
    }
    const huge = Uint8Array.of(8, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1, 18, 1, 97);
    try { decodeMessage('timeoutNow', huge); } catch (error) { console.log(error.message); }
    const wrapped = new protobuf.Reader(huge.subarray(1)).uint64();
    console.log(typeof wrapped);`;
  expect(run(program).trim().split('\n')).toEqual([
    '1',
    '562949953421312',
    '9007199254740991',
    'malformed timeoutNow: Term is 18446744073709551615; expected a safe integer from 1',
    // Mutant: protobufjs itself does round there.
    'number',
  ]);
});
