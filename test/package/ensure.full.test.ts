// `npm test` and `npm run demo` work from an empty clone: what is missing is noticed and, if it cannot be had, named.
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { withoutExtraCertificates } from '../../scripts/harness/extra-certificates.mjs';
import { UserProject } from '../../scripts/package/user-project.mjs';

const execute = promisify(execFile);
const installers = fileURLToPath(new URL('../../scripts/install/', import.meta.url));

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'graft-ensure-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

type Packages = Readonly<Record<string, { readonly version: string; readonly optional?: boolean }>>;

const LOCKED: Packages = {
  '': { version: '1.0.0' },
  'node_modules/a': { version: '1.0.0' },
  'node_modules/a-win32': { version: '1.0.0', optional: true },
};

/** In a process of its own, where no module but Node's has been loaded. */
async function whyInstall(installed: Packages | undefined): Promise<string> {
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify({ packages: LOCKED }));
  if (installed) {
    mkdirSync(join(folder, 'node_modules'));
    writeFileSync(join(folder, 'node_modules/.package-lock.json'), JSON.stringify({ packages: installed }));
  }
  const program = `
    const { whyInstall } = await import(${JSON.stringify(`${installers}ensure-dependencies.mjs`)});
    console.log(whyInstall(${JSON.stringify(folder)}));`;
  const { stdout } = await execute(process.execPath, ['--input-type=module', '--eval', program], { cwd: folder });
  return stdout.trim();
}

describe('dependencies are installed', () => {
  test('not when all that are locked are there; those for other systems may be missing', async () => {
    expect(await whyInstall({ 'node_modules/a': { version: '1.0.0' } })).toBe('undefined');
  });

  test('in an empty clone', async () => {
    expect(await whyInstall(undefined)).toBe('there is no complete node_modules');
  });

  test('when one is missing', async () => {
    expect(await whyInstall({})).toBe('node_modules/a is missing, locked is 1.0.0');
  });

  test('when one has another version than the locked one', async () => {
    const installed = { 'node_modules/a': { version: '1.1.0' } };
    expect(await whyInstall(installed)).toBe('node_modules/a is 1.1.0, locked is 1.0.0');
  });

  test('again from the start, if npm hangs and ignores SIGTERM', async () => {
    const npm = join(folder, 'npm-cli.js');
    mkdirSync(join(folder, 'node_modules/half-unpacked'), { recursive: true });
    writeFileSync(
      npm,
      `process.on('SIGTERM', () => {});
      if (require('node:fs').existsSync('node_modules')) setTimeout(() => {}, 600_000);`,
    );
    const program = `
      const { installWithNpm } = await import(${JSON.stringify(`${installers}ensure-dependencies.mjs`)});
      console.log(installWithNpm(['ci'], { cwd: '.', timeoutsMs: [300, 600_000] }));`;
    const options = { cwd: folder, env: { ...process.env, npm_execpath: npm } };
    expect(await execute(process.execPath, ['--input-type=module', '--eval', program], options)).toEqual({
      stdout: 'true\n',
      stderr: '`npm ci` did not finish within 0.3 s, and was killed.\n',
    });
  });
});

test('an installer of check:package that hangs is killed with its children, and one that fails is not repeated', async () => {
  const user = new UserProject(folder);
  mkdirSync(user.path('node_modules/half-unpacked'), { recursive: true });
  const hangsOnce = 'if [ -e node_modules ]; then sleep 600 & wait; fi; echo attempt >> log; echo refused; exit 3';
  await expect(user.runInstaller(hangsOnce, { timeoutsMs: [300, 600_000, 600_000] })).rejects.toThrow('3:\nrefused');
  expect(readFileSync(user.path('log'), 'utf8')).toBe('attempt\n');
});

describe('a Chromium', () => {
  function ensureChromium(env: Readonly<Record<string, string | undefined>>) {
    return execute(process.execPath, [`${installers}ensure-chromium.mjs`], { env: { ...process.env, ...env } });
  }

  test('that GRAFT_CHROMIUM names is taken, whatever else is there', async () => {
    const path = join(folder, 'my-browser');
    writeFileSync(path, '#!/bin/sh\necho Google Chrome 9.9.9\n', { mode: 0o755 });
    const { stdout } = await ensureChromium({ GRAFT_CHROMIUM: path });
    expect(stdout).toBe(`${path} Google Chrome 9.9.9 (GRAFT_CHROMIUM)\n`);
  });

  test('is looked for on the PATH by each of its names', async () => {
    const path = join(folder, 'chromium-browser');
    writeFileSync(path, '#!/bin/sh\necho Chromium 9.9.9 built on Debian\n', { mode: 0o755 });
    const { stdout } = await ensureChromium({ PATH: `${folder}:${process.env['PATH']}`, GRAFT_CHROMIUM: '' });
    expect(stdout).toBe(`${path} Chromium 9.9.9 (found)\n`);
  });

  test.each(['/nowhere/chromium', '/bin/true'])(
    'that GRAFT_CHROMIUM names and that is none, %s, is an error: no other one is taken for it',
    async (path) => {
      await expect(ensureChromium({ GRAFT_CHROMIUM: path })).rejects.toMatchObject({
        code: 1,
        stdout: '',
        stderr: `GRAFT_CHROMIUM is ${path}: that is no Chromium that runs.\n`,
      });
    },
  );
});

describe('a nats-server', () => {
  function ensureNatsServer(env: Readonly<Record<string, string | undefined>>) {
    return execute(process.execPath, [`${installers}ensure-nats-server.mjs`], { env: { ...process.env, ...env } });
  }

  test('is found, and its path and version are printed', async () => {
    const { stdout } = await ensureNatsServer({});
    expect(stdout).toMatch(/^\/\S+ \d+\.\d+\.\d+\S* \(.+\)\n$/);
  });

  test('that GRAFT_NATS_SERVER names is taken, whatever else is there', async () => {
    const path = join(folder, 'my-server');
    writeFileSync(path, '#!/bin/sh\necho nats-server: v9.9.9\n', { mode: 0o755 });
    const { stdout } = await ensureNatsServer({ GRAFT_NATS_SERVER: path });
    expect(stdout).toBe(`${path} 9.9.9 (GRAFT_NATS_SERVER)\n`);
  });

  test.each(['/nowhere/nats-server', '/bin/true'])(
    'that GRAFT_NATS_SERVER names and that is none, %s, is an error: no other one is taken for it',
    async (path) => {
      await expect(ensureNatsServer({ GRAFT_NATS_SERVER: path })).rejects.toMatchObject({
        code: 1,
        stdout: '',
        stderr: `GRAFT_NATS_SERVER is ${path}: that is no nats-server that runs.\n`,
      });
    },
  );
});

test.each(['/dev/null', undefined])('NODE_EXTRA_CA_CERTS=%s reaches an installer, but not its test', async (file) => {
  const program = `
    const { run } = await import(${JSON.stringify(`${installers}install-package.mjs`)});
    const { output } = await run(process.execPath, ['--print', 'process.env.NODE_EXTRA_CA_CERTS']);
    console.log(process.env.NODE_EXTRA_CA_CERTS, output.trim());`;
  const env = withoutExtraCertificates({ NODE_EXTRA_CA_CERTS: file });
  const { stdout } = await execute(process.execPath, ['--input-type=module', '--eval', program], { env });
  expect(stdout).toBe(`undefined ${file}\n`);
});
