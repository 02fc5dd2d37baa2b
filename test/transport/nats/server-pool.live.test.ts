import { expect, it } from 'vitest';
import { parseServers, ServerPool } from '../../../src/transport/nats/own-connection/server-address.ts';

const options = { servers: ['nats://u:p@n1', 'n2'], noRandomize: true };
const [first] = parseServers(options).addresses;
const inOrder = (pool: ServerPool, more = {}) =>
  pool.inOrder({ ...options, ...more }).addresses.map(({ hostPort }) => hostPort);

it('dials the servers in the options, then those that a server has announced, and only then the one that was just lost', () => {
  const pool = new ServerPool();
  if (first === undefined) throw new Error('no address');
  expect(inOrder(pool)).toEqual(['n1:4222', 'n2:4222']);
  pool.learn({ info: { connect_urls: ['n2:4222', '10.0.0.3:4222'] } }, first);
  expect(inOrder(pool)).toEqual(['n1:4222', 'n2:4222', '10.0.0.3:4222', 'n2:4222']);
  pool.lose(first);
  expect(inOrder(pool)).toEqual(['n2:4222', '10.0.0.3:4222', 'n1:4222']);
  expect(inOrder(pool, { ignoreClusterUpdates: true })).toEqual(['n2:4222', 'n1:4222']);
  // An answer without the list says nothing about the members.
  pool.learn({ info: {} }, first);
  expect(inOrder(pool)).toHaveLength(3);
  pool.learn({ info: { connect_urls: [] } }, first);
  expect(inOrder(pool)).toHaveLength(2);
});

it('dials a given server after each announced one, which may be unreachable from behind a load balancer', () => {
  const pool = new ServerPool();
  pool.learn({ info: { connect_urls: ['a1:1', 'a2:1', 'a3:1'] } }, first);
  pool.lose(first);
  expect(inOrder(pool, { servers: 'n1' })).toEqual(['a1:1', 'n1:4222', 'a2:1', 'n1:4222', 'a3:1', 'n1:4222']);
  expect(inOrder(pool)).toEqual(['n2:4222', 'a1:1', 'n1:4222', 'a2:1', 'n2:4222', 'a3:1', 'n1:4222']);
  pool.lose(parseServers({ servers: 'a1:1' }).addresses[0]);
  expect(inOrder(pool, { servers: 'n1' }).filter((server) => server !== 'n1:4222')).toEqual(['a2:1', 'a3:1', 'a1:1']);
});

it('uses the login and the certificate name of the server that has announced another one', () => {
  const pool = new ServerPool();
  if (first === undefined) throw new Error('no address');
  pool.learn({ info: { connect_urls: ['10.0.0.3:4222', 'n4:4222'], tls_required: true } }, first);
  expect(pool.inOrder(options).addresses.filter(({ host }) => host !== 'n1' && host !== 'n2')).toMatchObject([
    { host: '10.0.0.3', login: { user: 'u', pass: 'p' }, certificateName: 'n1' },
    { host: 'n4', login: { user: 'u', pass: 'p' }, certificateName: undefined },
  ]);
});

it('skips announced addresses that are invalid', () => {
  const pool = new ServerPool();
  if (first === undefined) throw new Error('no address');
  pool.learn({ info: { connect_urls: ['', ':::', 'a/b', 'http://x', 7, null, 'n5:4222'] } }, first);
  pool.learn({}, first);
  expect([...new Set(inOrder(pool))]).toEqual(['n1:4222', 'n2:4222', 'n5:4222']);
});
