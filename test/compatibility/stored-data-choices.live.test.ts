// Hosts of different releases apply one catalogue log, and diverge unless they choose the same hosts (rule G22, choosing).
import { expect, test } from 'vitest';
import { CatalogueMachine } from '../../src/host/catalogue/catalogue-machine.ts';
import { readFixture } from './stored-data-fixtures.ts';

const linesOf = (file) => `${readFixture(`stored-catalogue-choices/${file}`)}`.trim().split(/\r?\n/);

function outcomeOf(machine, { command, entry }) {
  try {
    return machine.apply(command, entry) ?? null;
  } catch (error) {
    return error.code;
  }
}

function restarted(machine) {
  const next = new CatalogueMachine();
  next.restore(machine.snapshot());
  return next;
}

test.each([
  ['in one process', (machine) => machine],
  ['with a restart from a snapshot after each command', restarted],
])('a stored log gives the stored results and snapshot %s', (_title, afterCommand) => {
  let machine = new CatalogueMachine();
  for (const line of linesOf('log.jsonl')) {
    const step = JSON.parse(line);
    expect(outcomeOf(machine, step), line).toEqual(step.outcome);
    machine = afterCommand(machine);
  }
  expect(machine.stateChecksum()).toBe(1_586_616_041);
  // The order of a listing's fields depends on when the host has restarted.
  const chunks = machine.snapshot().map((chunk) => JSON.parse(new TextDecoder().decode(chunk)));
  expect(chunks).toEqual(linesOf('snapshot.jsonl').map((line) => JSON.parse(line)));
});
