import { describe, expect, test } from 'vitest';
import { MemoryLog, Node } from '../../src/index.js';
import { MemoryNetwork, MockRpcDriver } from '../../src/testing/index.js';

describe('the deprecated warmUp of a driver', () => {
  test('is called once, before init', async () => {
    const heard: string[] = [];
    class WarmingUp extends MockRpcDriver {
      warmUp(message): void {
        heard.push(message.kind);
      }
      override init(...given: Parameters<MockRpcDriver['init']>): Promise<void> {
        heard.push('init');
        return super.init(...given);
      }
    }
    const node = await Node.start({
      cluster: { name: 'warmed-up', size: 3 },
      id: 'a',
      rpc: new WarmingUp(new MemoryNetwork()),
      log: new MemoryLog(),
    });
    await node.close();
    expect(heard).toEqual(['heartbeat', 'init']);
  });

  test('is reported if it throws, and the node starts all the same', async () => {
    const codes: string[] = [];
    class Throwing extends MockRpcDriver {
      warmUp(): void {
        throw new Error('no');
      }
    }
    const node = await Node.start({
      cluster: { name: 'warmed-up', size: 1 },
      id: 'a',
      rpc: new Throwing(new MemoryNetwork()),
      handler: { asyncError: ({ code }) => void codes.push(code) },
      log: new MemoryLog(),
    });
    await node.close();
    expect(new Set(codes)).toEqual(new Set(['DRIVER_FAILED']));
  });
});
