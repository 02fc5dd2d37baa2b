import type { CommandCall } from '../../cli/command.js';
import type { PoolName } from '../../core/pool/ids.js';
import { BucketInquirer } from './bucket-inquirer.js';
import type { PoolInquirer } from './pool-inquirer.js';
import { VoterInquirer } from './voter-inquirer.js';

/** Opens the connection for questions about a pool, with or without `--jetstream`. */
export function openInquirer(call: CommandCall, pool: PoolName): Promise<PoolInquirer> {
  return call.given.switch('jetstream') ? BucketInquirer.open(call, pool) : VoterInquirer.open(call, pool);
}
