// A driver that makes the node in its worker fail, at the first message on the channel `name`.
import { BroadcastChannel } from 'node:worker_threads';
import { GraftError } from '../../src/base/errors.ts';
import { Elector } from '../../src/election/core/elector.ts';
import { lone } from './drivers.mjs';

export default async function failing({ how, name }) {
  let channel;
  return {
    ...lone(),
    async init({ ended }) {
      channel = new BroadcastChannel(name);
      channel.onmessage = () => {
        if (how === 'driver') ended(new GraftError('DRIVER_CLOSED', 'the connection is closed for good'));
        else {
          Elector.prototype.handle = () => {
            throw new TypeError('a bug');
          };
        }
      };
    },
    close: async () => channel?.close(),
  };
}
