import { text } from 'node:stream/consumers';
import { serve } from '../server/served-map.ts';
import { clientOf, gateway, relay } from './gateway.ts';
import { recordBatches, untilBatching } from './sent-batches.ts';

export const WRITES = /^(?!GET)/;
/** The valid value with the longest JSON. */
export const ESCAPED = '\0'.repeat(128 * 1_024);
export const LARGE = 'x'.repeat(128 * 1_024);

/** Keeps the node's own headers, so that nothing shows that there is a proxy. */
export const transparent = async (response, forward) => {
  const answer = await forward();
  answer.pipe(response.writeHead(answer.statusCode, answer.headers));
};

/** A map with the key `k`, and a client with two endpoints, of which the second is a gateway. */
export async function setUp(route = 'gateway', machineVersion = 4) {
  const node = await serve({ machineVersion });
  node.apply({ key: 'k', value: '1' });
  const pass = route === 'gateway' ? relay : transparent;
  const [first, second] = [await gateway(node.port, pass), await gateway(node.port, relay)];
  const kv = clientOf([first, second], { timeoutMs: 120_000 });
  if (route === 'batch') await untilBatching(kv, recordBatches());
  /** Loses the first response that follows a change of `k`, after `meanwhile` has run. */
  const loseResponse = (meanwhile = () => node.apply({ key: 'k', value: 'later' })) => {
    const before = JSON.stringify(node.machine.get('k'));
    let isLost = false;
    first.fault = async (response, forward) => {
      const answer = await forward();
      if (JSON.stringify(node.machine.get('k')) === before) return pass(response, async () => answer);
      await text(answer);
      if (!isLost) meanwhile();
      isLost = true;
      response.destroy();
    };
  };
  /** A call is batched only beside another one. */
  const call = async (make) => (await Promise.all([make(kv), route === 'batch' && kv.get('other')]))[0];
  const writesTo = ({ requests }) => requests.filter((line) => WRITES.test(line));
  return { ...node, first, second, kv, loseResponse, call, writesTo };
}
