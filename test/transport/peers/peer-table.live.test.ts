import { expect, test, vi } from 'vitest';
import { parseNodeId } from '../../../src/base/names.ts';
import { HTTP, resolveTarget } from '../../../src/transport/peers/addresses.ts';
import { GUEST_IDLE_MS, MAX_GUESTS, type Peer, PeerTable } from '../../../src/transport/peers/peer-table.ts';

const B = parseNodeId('b');

function tableWith({ hasSecret = true } = {}) {
  const peers = new Map([[B, new URL('http://127.0.0.1:1')]]);
  const table = new PeerTable({ peers, address: undefined, protocol: HTTP, hasSecret, tls: undefined });
  const links = { report: vi.fn(), forget: vi.fn(), sendToAddress: vi.fn() };
  table.links = links;
  table.setMembers([]);
  return { table, links, b: table.use(B) as Peer };
}

function fail(peer: Peer): string {
  peer.failed(peer.address, peer.answers);
  return peer.address.hostname;
}

test('the announced address is tried first, then the listed one, then the one in peers, and so on in turn', () => {
  const { table, b } = tableWith();
  table.setMembers([{ id: B, address: 'http://listed', announced: undefined }]);
  table.onRequestFrom(B, 'http://announced');
  expect([b.address.hostname, fail(b), fail(b), fail(b)]).toEqual(['announced', 'listed', '127.0.0.1', 'announced']);
});

test('an address that answers stays in use, also if an older request fails', () => {
  const { table, b } = tableWith();
  const { address, answers } = b;
  b.answered(address);
  table.onRequestFrom(B, 'http://announced');
  b.failed(address, answers);
  expect(b.address).toBe(address);
  expect(fail(b)).toBe('announced');
});

test('a node whose peers are fixed ignores announced addresses', () => {
  const table = new PeerTable({
    peers: new Map(),
    address: undefined,
    protocol: HTTP,
    hasSecret: true,
    tls: undefined,
  });
  table.onRequestFrom(B, 'http://announced');
  expect(table.use(B)).toBeUndefined();
});

test('without credentials, an address of another machine is reported once and not used', () => {
  const { table, links, b } = tableWith({ hasSecret: false });
  for (const _ of [1, 2]) table.onRequestFrom(B, 'http://elsewhere');
  expect(b.address.hostname).toBe('127.0.0.1');
  expect(links.report.mock.calls).toEqual([[expect.objectContaining({ code: 'DRIVER_FAILED' })]]);
});

test('guests are bounded and expire; members are kept', () => {
  const { table, links } = tableWith();
  const member = parseNodeId('member');
  table.setMembers([{ id: member, address: 'http://member', announced: undefined }]);
  for (let n = 0; n <= MAX_GUESTS; n++) table.onRequestFrom(parseNodeId(`guest-${n}`), `http://guest-${n}`);
  expect(links.forget.mock.calls).toEqual([['guest-0']]);
  table.expire(performance.now() + GUEST_IDLE_MS);
  expect(links.forget).toHaveBeenCalledTimes(MAX_GUESTS + 1);
  expect(table.addresses).toEqual({ member: 'http://member' });
});

test('a join address stands for every machine behind its name, except behind a gateway that ends TLS', async () => {
  const lookup = async () => [{ address: '192.0.2.1' }, { address: '2001:db8::2' }];
  const resolved = async (url: string) =>
    (await resolveTarget(new URL(url), { protocol: HTTP, hasSecret: true, tls: undefined }, lookup)).map(
      ({ href }) => href,
    );
  expect(await resolved('http://kv:7400')).toEqual(['http://192.0.2.1:7400/', 'http://[2001:db8::2]:7400/']);
  expect(await resolved('https://kv:7400')).toEqual(['https://kv:7400/']);
});
