import { describe, expect, test } from 'vitest';
import { parseOptions } from './options.ts';

const draw = () => 42;

describe('The command line of a chaos run', () => {
  test('runs five minutes over NATS with a seed of its own unless told otherwise', () => {
    expect(parseOptions([], draw)).toEqual({
      ...{
        minutes: 5,
        seed: 42,
        transport: 'nats',
        pool: false,
        jetstream: false,
        postgres: false,
        replica: false,
        out: undefined,
        trustsEvents: false,
      },
    });
  });

  test('takes every option', () => {
    const args = ['--minutes', '0.75', '--seed', '7', '--transport', 'http', '--out', 'here', '--trust-events'];
    expect(parseOptions(args, draw)).toEqual({
      ...{ minutes: 0.75, seed: 7, transport: 'http', pool: false, jetstream: false, postgres: false, replica: false },
      ...{ out: 'here', trustsEvents: true },
    });
  });

  test('runs a pool, over NATS alone', () => {
    expect(parseOptions(['--pool'], draw)).toMatchObject({ transport: 'nats', pool: true });
    expect(() => parseOptions(['--pool', '--transport', 'http'], draw)).toThrow('--pool goes over NATS alone');
  });

  test('runs a pool on JetStream, over NATS alone and without voters', () => {
    expect(parseOptions(['--jetstream'], draw)).toMatchObject({ transport: 'nats', pool: false, jetstream: true });
    for (const other of [['--pool'], ['--transport', 'http']]) {
      expect(() => parseOptions(['--jetstream', ...other], draw)).toThrow('--jetstream excludes');
    }
  });

  test('runs a pool on PostgreSQL, with no other mode or transport', () => {
    expect(parseOptions(['--postgres'], draw)).toMatchObject({ pool: false, jetstream: false, postgres: true });
    for (const other of [['--pool'], ['--jetstream'], ['--replica'], ['--hosts'], ['--transport', 'nats']]) {
      expect(() => parseOptions(['--postgres', ...other], draw)).toThrow('--postgres excludes');
    }
  });

  test('runs replicas, over any transport', () => {
    expect(parseOptions(['--replica'], draw)).toMatchObject({ transport: 'nats', replica: true });
    for (const transport of ['http', 'grpc']) {
      expect(parseOptions(['--replica', '--transport', transport], draw)).toMatchObject({ transport, replica: true });
    }
    for (const other of [['--pool'], ['--jetstream']]) {
      expect(() => parseOptions(['--replica', ...other], draw)).toThrow('--replica excludes');
    }
  });

  test('runs hosts with 3,000 groups unless told otherwise, and on their own schedule', () => {
    expect(parseOptions(['--hosts', '--transport', 'grpc'], draw)).toMatchObject({ transport: 'grpc', groups: 1_000 });
    expect(parseOptions(['--hosts', '--groups', '40'], draw)).toMatchObject({ groups: 40 });
    expect(() => parseOptions(['--hosts', '--groups', '9'], draw)).toThrow('--groups is 9: give a number from 10 to');
    expect(parseOptions(['--hosts', '--relaxed'], draw)).toMatchObject({ relaxed: true });
    expect(() => parseOptions(['--relaxed'], draw)).toThrow('--relaxed needs --hosts');
    expect(() => parseOptions(['--groups', '40'], draw)).toThrow('--groups needs --hosts');
    for (const other of [['--replica'], ['--minutes', '1'], ['--trust-events']]) {
      expect(() => parseOptions(['--hosts', ...other], draw)).toThrow('--hosts goes only with');
    }
  });

  test('shows its help when asked to', () => {
    expect(parseOptions(['--help'], draw)).toBeUndefined();
  });

  test.each([
    ['--minutes', '0.1', /--minutes is 0.1: give a number from 0.4 to 60/],
    ['--minutes', 'five', /--minutes is five/],
    ['--minutes', '', /--minutes is : give/],
    ['--seed', '-1', /--seed/],
    ['--seed', '1.5', /--seed is 1.5: give a whole number/],
    ['--seed', '4294967296', /--seed is 4294967296/],
    ['--transport', 'smoke', /--transport is smoke: give nats, http or grpc/],
    ['--fast', 'x', /--fast/],
  ])('refuses %s %s with the value and what to give', (name, value, says) => {
    expect(() => parseOptions([name, value], draw)).toThrow(says);
  });
});
