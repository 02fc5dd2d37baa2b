// One member of the demo's cluster, in a process of its own. Reports to its parent in JSON, one line for each report.
// Takes the commands `transfer` and `transfer <id>`. SIGTERM shuts it down gracefully, and the end of its stdin ends it at
// once.
import { createInterface } from 'node:readline';
import { Node } from '../../src/index.ts';
import { NatsRpcDriver } from '../../src/transport/nats/index.ts';
import { reportOn } from './reports.mjs';

const { id, voters, servers, log } = JSON.parse(process.argv[2]);

const report = (facts) => process.stdout.write(`${JSON.stringify(facts)}\n`);

// Ctrl-C in a terminal reaches every process. The parent decides when this one ends.
process.on('SIGINT', () => undefined);
// This also ends the member when its parent was killed.
const commands = createInterface({ input: process.stdin }).on('close', () => process.exit(1));

try {
  const node = await Node.start({
    cluster: { name: 'demo', voters },
    id,
    rpc: new NatsRpcDriver({ servers }),
    log,
    firstTerm: 1,
  });
  reportOn(node, { report });
  process.on('SIGTERM', async () => {
    await node.close();
    process.exit(0);
  });
  commands.on('line', async (line) => {
    const [, to] = line.split(' ');
    try {
      await node.transfer(to === undefined ? {} : { to });
    } catch ({ code, message }) {
      report({ kind: 'refused', id, code, message });
    }
  });
} catch ({ code, message }) {
  report({ kind: 'refused', id, code, message });
  process.exitCode = 1;
  commands.removeAllListeners('close').close();
  process.stdin.destroy();
}
