import { afterEach, expect, test, vi } from 'vitest';
import { isInstalled } from './tools.ts';

afterEach(() => vi.unstubAllEnvs());

test('a missing tool fails the test that asks for it, if tools are required', async () => {
  vi.stubEnv('GRAFT_REQUIRE_TOOLS', '1');
  expect(await isInstalled('sh')).toBe(true);
  await expect(isInstalled('sh', 'no-such-tool')).rejects.toThrow('lacks no-such-tool:');
});

test('a missing tool is only reported otherwise', async () => {
  vi.stubEnv('GRAFT_REQUIRE_TOOLS', undefined);
  expect(await isInstalled('sh', 'no-such-tool')).toBe(false);
});
