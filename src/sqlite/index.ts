/**
 * `graft-election/sqlite`: a replicated SQLite database, as the state machine of a `Replica`. It needs better-sqlite3.
 *
 * @packageDocumentation
 */

export { type SqliteOptions, SqliteStateMachine } from './sqlite-state-machine.js';
export type { SqliteCommand } from './statement-list.js';
export type { SqliteStatement } from './statements.js';
