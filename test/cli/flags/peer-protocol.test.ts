// The scheme of the addresses chooses between HTTP and gRPC.
import { expect, test } from 'vitest';
import { HTTP_FLAGS, readHttpFlags } from '../../../src/cli/flags/cluster-flags.ts';
import { parseFlags } from '../../../src/cli/flags/flags.ts';
import { chooseProtocol, parseListenFlag } from '../../../src/cli/flags/peer-protocol.ts';
import { GRPC, HTTP } from '../../../src/transport/peers/addresses.ts';
import { graftHere } from '../graft-here.ts';

const URL_FLAG = { value: 'URL', help: '' };
const FLAGS = { ...HTTP_FLAGS, address: URL_FLAG, endpoints: URL_FLAG, join: URL_FLAG, listen: URL_FLAG };

test.each([
  ['--peers a=http://a:1,b=https://b:1', HTTP],
  ['--peers a=grpc://a:1,b=GRPCS://b:1', GRPC],
  ['--endpoints grpcs://a:1,grpcs://b:1', GRPC],
  ['--address grpc://d:1 --join grpc://a:1 --listen 0.0.0.0:1', GRPC],
  ['--address http://d:1 --join http://a:1 --listen http://0.0.0.0:1', HTTP],
])('%s chooses its transport', async (line, expected) => {
  const flags = parseFlags(FLAGS, line.split(' '), {});
  expect(chooseProtocol(flags, (await readHttpFlags(flags))?.peers)).toBe(expected);
});

test('--listen may be a URL, whose scheme says whether the node speaks TLS', () => {
  expect(parseListenFlag('grpc://0.0.0.0:7400', GRPC, undefined)).toEqual({ host: '0.0.0.0', port: 7400 });
  expect(parseListenFlag('grpcs://[::]:7400/', GRPC, {})).toEqual({ host: '::', port: 7400 });
  expect(parseListenFlag('7400', GRPC, {})).toEqual({ host: '127.0.0.1', port: 7400 });
  expect(() => parseListenFlag('http://a:7400', HTTP, {})).toThrow('are given: give https://HOST:PORT');
});

const KV = 'kv --id d --dir d --serve 0';
const MIXED =
  'all nodes of a cluster use one transport, so give only http:// and https://, or only grpc:// and grpcs://';

test.each([
  ['status --peers a=grpc://127.0.0.1:1,b=http://127.0.0.1:2', `--peers has grpc:// and --peers has http://: ${MIXED}`],
  ['watch --peers a=https://127.0.0.1:1 --endpoints grpcs://127.0.0.1:2', '--endpoints has grpcs://'],
  ['members add d --endpoints grpc://127.0.0.1:1 --address http://127.0.0.1:2', MIXED],
  [`${KV} --address grpc://127.0.0.1:1 --join http://127.0.0.1:2`, `--address has grpc:// and --join has http://`],
  [`${KV} --voters d --address grpc://127.0.0.1:1 --listen http://127.0.0.1:2`, '--listen has http://'],
  [`${KV} --voters d --address grpcs://127.0.0.1:1 --listen grpcs://127.0.0.1:2`, 'not given: give grpc://HOST:PORT'],
  [`${KV} --voters d --address grpc://127.0.0.1:1 --listen grpc://me:hunter2@127.0.0.1:2`, 'give PORT, HOST:PORT'],
  [`${KV} --voters d --address grpc://127.0.0.1`, 'give a grpc: or grpcs: address with a port'],
  [`${KV} --join grpc://127.0.0.1:1`, '--join with a URL needs --address'],
  ['status --peers a=127.0.0.1:1', 'give a URL such as http://a:7400 or grpc://a:7400'],
  ['status --endpoints dns://me:hunter2@127.0.0.1:1', 'give a URL such as http://a:7400 or grpc://a:7400'],
  ['status --peers a=grpc://127.0.0.1:1 --prefix /x', '--prefix is for HTTP'],
])('graft %s is refused', async (line, advice) => {
  const { code, stderr } = await graftHere([...line.split(' '), '--cluster', 'flags']);
  expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(advice) });
  expect(stderr).not.toContain('hunter2');
});
