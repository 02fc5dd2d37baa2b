import { expect, test } from 'vitest';
import { freePort } from '../../../scripts/harness/ports.mjs';
import { graftHere } from '../graft-here.ts';

const SECRET = 'Zq8sVb2LmXw4Tn6RkYp0';

test.each([
  ['http://admin:SECRET@HOST', 'cannot be asked'],
  ['http://HOST/?token=SECRET', 'cannot be asked'],
  ['ftp://HOST/?user=a@b&token=SECRET', '--endpoints has'],
  ['ftp://admin:SECRET?@HOST', '--endpoints has'],
  ['ftp://HOST/#SECRET', '--endpoints has'],
])('the error for the endpoint %s does not show the secret', async (template, expected) => {
  const endpoint = template.replace('SECRET', SECRET).replace('HOST', `127.0.0.1:${await freePort()}`);
  const { stdout, stderr } = await graftHere(['status', '-c', 'c', '--endpoints', endpoint, '--timeout', '200ms']);
  expect(stderr).toContain(expected);
  expect(stdout + stderr).not.toContain(SECRET);
});
