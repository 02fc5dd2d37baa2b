import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * Builds the Go program in the folder `name` beside this file.
 * @returns `{ program: { binary, remove } }`, or `{ why }` if it cannot be built.
 */
export function buildGoProgram(name) {
  if (spawnSync('go', ['version']).status !== 0) return { why: 'there is no Go toolchain' };
  const scratch = mkdtempSync(join(tmpdir(), 'graft-bench-go-'));
  const remove = () => rmSync(scratch, { recursive: true, force: true });
  const binary = join(scratch, name);
  const cwd = fileURLToPath(new URL(name, import.meta.url));
  const { status, stderr } = spawnSync('go', ['build', '-o', binary, '.'], { cwd });
  if (status === 0) return { program: { binary, remove } };
  remove();
  return { why: `go build failed: ${stderr.toString().trim().split('\n').at(-1)}` };
}
