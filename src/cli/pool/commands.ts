import type { Command } from '../command.js';
import { beginAnewCommand, removeVoterCommand } from './change-voters.js';
import { poolDashboardCommand } from './dashboard.js';
import { poolDemoCommand } from './demo.js';
import { poolRunCommand } from './run.js';
import { poolStatusCommand, votersStatusCommand } from './status.js';
import { poolStepDownCommand } from './step-down.js';
import { votersCommand } from './voters.js';
import { poolWatchCommand } from './watch.js';

/** `graft voters`, and the commands that have a form for pools. */
export const POOL_COMMANDS: ReadonlyMap<string, Command> = new Map([
  ['voters', votersCommand],
  ['voters status', votersStatusCommand],
  ['voters remove', removeVoterCommand],
  ['voters begin-anew', beginAnewCommand],
  ['run', poolRunCommand],
  ['status', poolStatusCommand],
  ['watch', poolWatchCommand],
  ['dashboard', poolDashboardCommand],
  ['step-down', poolStepDownCommand],
  ['demo', poolDemoCommand],
]);
