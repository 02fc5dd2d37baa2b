// Imported by a copy of bank.mjs. The test arms a fault by creating the file "ID at POINT".
import { existsSync, rmSync } from 'node:fs';
import Database from 'better-sqlite3';
import { faults } from './fault-points.mjs';
import { SqliteStateMachine } from './sqlite.mjs';

function isArmed(point) {
  const marker = `${process.argv[2]} at ${point}`;
  if (!existsSync(marker)) return false;
  rmSync(marker);
  return true;
}

faults.at = (point) => {
  if (isArmed(point)) process.kill(process.pid, 'SIGKILL');
};

const { apply, transaction } = SqliteStateMachine.prototype;
Object.assign(SqliteStateMachine.prototype, {
  apply(command, entry) {
    // Transfers are idempotent, so only this table shows a command that is applied twice.
    if (command.id !== undefined) this.sql('INSERT INTO applied VALUES (?)').run(entry.index);
    const result = apply.call(this, command, entry);
    faults.at('batch');
    return result;
  },
  transaction(applyBatch) {
    if (isArmed('full disk')) faults.writer.pragma('max_page_count = 1');
    transaction.call(this, applyBatch);
    faults.at('commit');
  },
});

const { backup } = Database.prototype;
Database.prototype.backup = function (path, { progress }) {
  return backup.call(this, path, { progress: () => faults.at('snapshot') ?? progress() });
};
