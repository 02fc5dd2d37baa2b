// A voter of a pool.
import { setTimeout } from 'node:timers/promises';
import { NatsRpcDriver } from 'graft-election/nats';
import { Voter } from 'graft-election/pool';
import { report, reportError, serve, settings } from './service.mjs';

const { id, voters, path, servers, promiseMs } = settings;
const voter = await Voter.start({ id, voters, directory: path, promiseMs, rpc: new NatsRpcDriver({ servers }) });
voter.on('asyncError', reportError);
serve(voter);
// docs/guide/pools.md tells operators to wait for this before they restart the next voter.
while ((voter.status().inStepMs ?? 0) < promiseMs) await setTimeout(20);
report({ kind: 'inStep' });
