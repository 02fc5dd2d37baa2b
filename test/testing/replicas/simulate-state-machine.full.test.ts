import { describe, expect, test } from 'vitest';
import type { Entry } from '../../../src/replica/index.ts';
import { type Rng, SimulationFailure, simulateStateMachine } from '../../../src/testing/index.ts';

interface Transfer {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
}

const ACCOUNTS = ['ann', 'bob', 'eve'];

class Bank {
  balances = new Map(ACCOUNTS.map((name) => [name, 100]));
  lastTransferMs = 0;

  apply({ from, to, amount }: Transfer, { timeMs }: Entry): unknown {
    if (this.balance(from) < amount) throw new RangeError(`${from} cannot pay ${amount}`);
    this.balances.set(from, this.balance(from) - amount);
    this.balances.set(to, this.balance(to) + amount);
    this.lastTransferMs = timeMs;
    return { left: this.balance(from) };
  }

  balance(name: string): number {
    return this.balances.get(name) ?? 0;
  }

  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(JSON.stringify([[...this.balances], this.lastTransferMs]))];
  }

  restore(chunks: Iterable<Uint8Array>): void {
    const [balances, lastTransferMs] = JSON.parse(Buffer.concat([...chunks]).toString());
    this.balances = new Map(balances);
    this.lastTransferMs = lastTransferMs;
  }
}

const account = (random: Rng): string => ACCOUNTS[Math.floor(random.next() * ACCOUNTS.length)] ?? '';

const OPTIONS = {
  machine: () => new Bank(),
  command: (random: Rng) => ({ from: account(random), to: account(random), amount: Math.floor(random.next() * 120) }),
  read(random: Rng) {
    const name = account(random);
    return (bank: Bank) => bank.balance(name);
  },
  check: (bank: Bank) => expect([...bank.balances.values()].reduce((sum, each) => sum + each)).toBe(300),
};

async function failureOf(options: object): Promise<SimulationFailure> {
  const outcome = await simulateStateMachine({ ...OPTIONS, shrink: false, ...options }).catch((error) => error);
  expect(outcome).toBeInstanceOf(SimulationFailure);
  return outcome;
}

describe('a correct state machine', () => {
  test('passes, with commands, reads and restores exercised', async () => {
    const seeds = 10;
    const summary = await simulateStateMachine({ ...OPTIONS, seeds });
    expect(summary.seeds).toBe(seeds);
    expect(summary.commands).toBeGreaterThan(10 * seeds);
    expect(summary.reads).toBeGreaterThan(seeds);
    // The final check restores at most five in each seed.
    expect(summary.restores).toBeGreaterThan(5 * seeds);
  });

  test('has the same trace in two runs of a seed', async () => {
    const traces: string[][] = [[], []];
    for (const lines of traces) await simulateStateMachine({ ...OPTIONS, seed: 2, trace: (line) => lines.push(line) });
    expect(traces[0]?.join('\n')).toMatch(/ proposes \{ amount: \d+/);
    expect(traces[0]).toEqual(traces[1]);
  });

  test('passes with its own codec, an async restore, and snapshots that differ for equal states', async () => {
    class Reordering extends Bank {
      override async restore(chunks: Iterable<Uint8Array>): Promise<void> {
        await Promise.resolve();
        super.restore(chunks);
        this.balances = new Map([...this.balances].reverse());
      }
    }
    const codec = {
      encode: ({ from, to, amount }: Transfer) => Buffer.from(`${from} ${to} ${amount}`),
      decode(bytes: Uint8Array) {
        const [from = '', to = '', amount] = Buffer.from(bytes).toString().split(' ');
        return { from, to, amount: Number(amount) };
      },
    };
    const machine = () => new Reordering();
    const summary = await simulateStateMachine({
      ...OPTIONS,
      machine,
      codec,
      state: (bank) => bank.balances,
      seeds: 3,
    });
    expect(summary.restores).toBeGreaterThan(0);
  });
});

class RandomResult extends Bank {
  override apply(command: Transfer, entry: Entry): unknown {
    return { result: super.apply(command, entry), receipt: Math.random() };
  }
}

class LocalClock extends Bank {
  override apply(command: Transfer, entry: Entry): unknown {
    return super.apply(command, { ...entry, timeMs: performance.now() });
  }
}

class IgnoresSnapshots extends Bank {
  override restore(): void {}
}

class CannotRestore extends Bank {
  override restore(): void {
    throw new SyntaxError('unknown format');
  }
}

/** Has a counter that neither its results nor its snapshots show. */
class IncompleteSnapshot extends Bank {
  attempts = 0;

  override apply(command: Transfer, entry: Entry): unknown {
    this.attempts += 1;
    return super.apply(command, entry);
  }
}

class AsyncApply extends Bank {
  override apply(): Promise<void> {
    return Promise.resolve();
  }
}

class LosesMoney extends Bank {
  override apply(command: Transfer, entry: Entry): unknown {
    return super.apply({ ...command, to: 'nobody' }, entry) && this.balances.delete('nobody');
  }
}

describe('a faulty state machine', () => {
  test.each([
    [RandomResult, 'replicas return the same results', /receipt: 0\.\d+.*, but on [a-e] .*receipt/],
    [LocalClock, 'replicas reach the same state', /^after command \d+, \{ amount/],
    [IgnoresSnapshots, 'a snapshot restores the state', /^after restoring the snapshot of command \d+, .*[a-e] has /],
    [CannotRestore, 'a snapshot restores the state', /could not restore .*unknown format/],
    [AsyncApply, 'replicas return the same results', /returned a promise/],
    [LosesMoney, 'the check passes', /^on [a-e] after command \d+: .*300/],
  ])('%o is caught by "%s"', async (Machine, invariant, text) => {
    const { breach } = await failureOf({ machine: () => new Machine() });
    expect(breach).toMatchObject({ invariant, text: expect.stringMatching(text) });
  });

  test('whose snapshot leaves out a field is caught by a read of that field', async () => {
    const read = () => (bank: IncompleteSnapshot) => bank.attempts;
    const { breach } = await failureOf({ machine: () => new IncompleteSnapshot(), read });
    expect(breach.invariant).toBe('reads match the commands');
  });

  test('is reported with a seed and the fewest faults, which replay the failure', async () => {
    const machine = () => new IgnoresSnapshots();
    const { seed, keep, breach, message } = await failureOf({ machine, shrink: true });
    expect(keep).toEqual([]);
    expect(message).toMatch(/^FAILED {2}a snapshot restores the state/);
    expect(message).toContain(
      `replay  simulateStateMachine({ ...options, seed: ${seed}, keep: [${keep?.join(', ')}], `,
    );
    expect((await failureOf({ machine, seed, keep })).breach).toEqual(breach);
  });
});

describe('wrong use', () => {
  test.each([
    [{ machine: new Bank() }, /^machine is .*give a factory/],
    [{ command: undefined }, /^command is undefined/],
    [{ check: true }, /^check is true: give a function/],
    [{ seeds: 0 }, /^seeds is 0/],
    [{ seed: 1.5 }, /^seed is 1.5/],
    [{ keep: 3 }, /^keep is 3/],
    [{ commands: OPTIONS.command }, /did you mean command\?/],
  ])('%o is rejected', async (wrong, message) => {
    await expect(simulateStateMachine({ ...OPTIONS, ...wrong })).rejects.toMatchObject({
      code: 'INVALID_OPTION',
      message: expect.stringMatching(message),
    });
  });

  test.each([
    ['a command that cannot be encoded', { command: () => ({ amount: 1n }) }, /BigInt|bigint/],
    [
      'a machine that a replica refuses',
      { machine: () => Object.assign(new Bank(), { stateChecksum: 5 }) },
      /give a method/,
    ],
    ['a read that is not a query', { read: () => 7 }, /read\(\) returned 7/],
  ])('%s fails the run instead of being skipped', async (_what, wrong, text) => {
    expect((await failureOf(wrong)).breach.text).toMatch(text);
  });
});
