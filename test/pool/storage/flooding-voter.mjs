// Writes vote after vote into a journal, until it is killed: node flooding-voter.mjs <directory>
// Says { "read": term } when it has started, then { "written": term } after each write.
import { writeSync } from 'node:fs';
import { DirectoryJournal } from '../../../src/pool/storage/directory-journal.ts';

const [directory] = process.argv.slice(2);

// Synchronous: what was said before a SIGKILL has been said.
const say = (what) => writeSync(1, `${JSON.stringify(what)}\n`);

const journal = new DirectoryJournal(directory);
const durable = await journal.open({
  create: () => ({ id: 1, createdMs: 0 }),
  written(upTo) {
    say({ written: first + upTo });
    write(upTo + 1);
  },
  failed(error) {
    throw error;
  },
});
const first = durable.vote('orders', 'nightly')?.term ?? 0;
say({ read: first });

function write(number) {
  const record = { kind: 'vote', pool: 'orders', election: 'nightly', term: first + number, session: 1 };
  durable.apply(record);
  journal.write(number, [record]);
}
write(1);
