// The lock that many services write by hand, in a process of its own: node recipe.mjs <JSON>. Each election is a key of
// a bucket whose keys live for so long. The leader writes its key three times in that time, and all others try to create it.
import { connect } from 'nats';

const { id, natsUrl, name, limitMs, elections } = JSON.parse(process.argv[2]);
const now = () => Number(process.hrtime.bigint()) / 1e6;

const connection = await connect({ servers: natsUrl });
const bucket = await connection.jetstream().views.kv(name, { ttl: limitMs });
const revisions = new Map();

async function hold(election) {
  const held = revisions.get(election);
  try {
    revisions.set(election, await (held ? bucket.update(election, id, held) : bucket.create(election, id)));
    if (!held) process.send({ elected: id, election, atMs: now() });
  } catch {
    revisions.delete(election);
  }
}

for (const election of elections) {
  await hold(election);
  setInterval(() => hold(election), limitMs / 3);
}
process.send({ ready: id });
process.on('disconnect', () => process.exit());
