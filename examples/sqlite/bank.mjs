// One of three replicas of a bank in SQLite: `node bank.mjs a`, and b and c in two more terminals.
// Optional arguments are the ports of the three peers, and this replica's API port: `a 7400,7401,7402 7500`.
// Before the first start, run `graft init bank-a-log bank-b-log bank-c-log`.
import { createServer } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { HttpRpcDriver } from 'graft-election/http';
import { Replica } from 'graft-election/replica';
import { SqliteStateMachine } from 'graft-election/sqlite';

const tables = `
  CREATE TABLE IF NOT EXISTS accounts
    (name TEXT PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance >= 0)) STRICT, WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS transfers
    (id TEXT PRIMARY KEY, payer TEXT, payee TEXT, amount INTEGER, time_ms REAL) STRICT;
  INSERT OR IGNORE INTO accounts VALUES ('bank', 1000000);`;

class Rejection extends Error {}

class Bank extends SqliteStateMachine {
  /** Returns false for a transfer that was made before, so a client can safely retry. */
  execute({ id, from, to, amount }, { timeMs }) {
    const earlier = this.sql('SELECT * FROM transfers WHERE id = ?').get(id);
    if (earlier !== undefined) {
      if (earlier.payer === from && earlier.payee === to && earlier.amount === amount) return false;
      throw new Rejection(`${id} is the id of another transfer`);
    }
    this.sql('INSERT INTO transfers VALUES (?, ?, ?, ?, ?)').run(id, from, to, amount, timeMs);
    const debit = this.sql('UPDATE accounts SET balance = balance - :amount WHERE name = :from AND balance >= :amount');
    // This also undoes the insert.
    if (debit.run({ from, amount }).changes === 0) throw new Rejection(`${from} has only ${this.balanceOf(from)}`);
    const credit = 'INSERT INTO accounts VALUES (:to, :amount) ON CONFLICT DO UPDATE SET balance = balance + :amount';
    this.sql(credit).run({ to, amount });
    return true;
  }

  balanceOf(name) {
    return this.sql('SELECT balance FROM accounts WHERE name = ?').get(name)?.balance ?? 0;
  }

  total() {
    return this.sql('SELECT sum(balance) AS total FROM accounts').get().total;
  }
}

const voters = ['a', 'b', 'c'];
const [id = 'a', ports = '7400,7401,7402', apiPort = 7500 + voters.indexOf(id)] = process.argv.slice(2);
const peers = Object.fromEntries(ports.split(',').map((port, index) => [voters[index], `http://127.0.0.1:${port}`]));
// After a restore from a backup, the empty replicas must join the restored one instead of founding another bank.
const join = process.env.JOIN;

const replica = await Replica.start({
  cluster: { name: 'bank', voters: join ? undefined : voters },
  join,
  id,
  rpc: new HttpRpcDriver({ peers }),
  directory: `./bank-${id}-log`,
  machine: new Bank({ folderOf: () => `./bank-${id}-db`, migrations: [tables] }),
  logger: console,
});

async function transfer(query) {
  const [id, from, to] = ['id', 'from', 'to'].map((name) => query.get(name));
  const amount = Number(query.get('amount'));
  if (!id || !from || !to) return [400, 'give id, from and to'];
  if (!Number.isSafeInteger(amount) || amount <= 0) return [400, 'amount must be a positive integer'];
  return [200, (await replica.propose({ id, from, to, amount })) ? 'done' : 'already done'];
}

async function handle({ method, url }) {
  const { pathname, searchParams } = new URL(url, 'http://localhost');
  const route = `${method} ${pathname}`;
  if (route === 'POST /transfer') return await transfer(searchParams);
  if (route === 'GET /balance') return [200, await replica.read((bank) => bank.balanceOf(searchParams.get('of')))];
  if (route === 'GET /total') return [200, await replica.read((bank) => bank.total())];
  if (route === 'GET /backup') return [200, await replica.snapshot()];
  return [404, 'not found'];
}

const server = createServer(async (request, response) => {
  const [status, body] = await handle(request).catch((error) => [
    error instanceof Rejection ? 409 : 503,
    error.message,
  ]);
  response.writeHead(status);
  if (typeof body === 'object') await pipeline(body, response).catch(console.error);
  else response.end(`${body}\n`);
}).listen(Number(apiPort), '127.0.0.1', () => console.log(`${id} serves on port ${apiPort}`));

async function stop(exitCode) {
  process.exitCode ??= exitCode;
  server.close();
  await replica.close();
  server.closeAllConnections();
}
process.on('SIGINT', () => stop(0));
process.on('SIGTERM', () => stop(0));
// The replica closes itself after an I/O error. Exit, so that a supervisor restarts it.
replica.on('stateChange', ({ to }) => to === 'CLOSED' && stop(1));
