import { expect } from 'vitest';
import { nowUs } from '../../verification/processes/clock.ts';
import type { Deployment, Program, Service } from './deployment.ts';
import type { Installation } from './installation.ts';
import { describePauses, leadershipViolations, type Step } from './upgrade-history.ts';

export const SHARDS = ['shard.0', 'shard.1', 'shard.2', 'shard.3'];

/** Moves a deployment to the current code, one process at a time, and waits for work in every state on the way. */
export class Upgrade {
  readonly #deployment: Deployment;
  readonly #current: Installation;
  readonly #elections: readonly string[];
  readonly #steps: Step[] = [];

  constructor(deployment: Deployment, current: Installation, elections: readonly string[] = ['main']) {
    this.#deployment = deployment;
    this.#current = current;
    this.#elections = elections;
  }

  /** Starts the old processes, and waits until they work. */
  async begin(release: Installation, programs: Readonly<Record<string, Program>>): Promise<void> {
    const starts = Object.entries(programs).map(async ([id, program]) => {
      if (program !== 'node' && program !== 'pool-member') await this.#deployment.init(id, release);
      await this.#deployment.start(id, program, release);
    });
    await Promise.all(starts);
    await this.#untilWorking();
  }

  /** Replaces a process by one that runs the current code. It is made the leader first, which is the harder case. */
  async replace(id: string, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const deployment = this.#deployment;
    const old = deployment.running.find((service) => service.id === id);
    if (old === undefined) throw new Error(`${id} is not running`);
    if (old.program === 'replica' || old.program === 'host') {
      await deployment.until(`${old.name} has a snapshot for its successor`, () => old.reports('snapshot').length > 0);
    }
    if (old.program !== 'voter') await this.#makeLeader(old);

    this.#step(`${signal} to ${old.name}`);
    await deployment.stop(old, signal);
    await this.#untilWorking();

    // With one process down, a quorum needs both of the others, whichever builds they run.
    this.#step('the others lead in turn');
    await this.#leadInTurn();

    this.#step(`start ${id} on ${this.#current.name}`);
    const upgraded = await deployment.start(id, old.program, this.#current);
    if (upgraded.program === 'voter') {
      await deployment.until(`${upgraded.name} is in step`, () => upgraded.reports('inStep').length > 0);
    }
    if (upgraded.program === 'pool-member') {
      const leadsShard = (sinceUs: number) => SHARDS.some((shard) => upgraded.electionsLedSince(sinceUs).has(shard));
      await deployment.until(`${upgraded.name} has been given a shard`, leadsShard);
    }
    await this.#untilWorking();

    this.#step('every process leads in turn');
    await this.#leadInTurn();
  }

  /** Stops all processes, checks the history of every election, and prints the pauses. */
  async end(): Promise<void> {
    const { services, running } = this.#deployment;
    console.info(describePauses(services, this.#steps));
    expect(running.map(({ installation }) => installation.name)).toEqual(running.map(() => this.#current.name));
    await Promise.all(running.map((service) => this.#deployment.stop(service, 'SIGTERM')));
    for (const election of this.#elections) expect(leadershipViolations(services, election), election).toEqual([]);
  }

  #step(title: string): void {
    this.#steps.push({ title, sinceUs: nowUs() });
  }

  async #leadInTurn(): Promise<void> {
    for (const service of this.#deployment.running) {
      if (service.program !== 'voter') await this.#makeLeader(service);
    }
  }

  async #makeLeader(service: Service): Promise<void> {
    this.#deployment.order({ leader: service.id });
    await this.#deployment.until(`${service.name} leads`, (sinceUs) => service.electionsLedSince(sinceUs).has('main'));
    await this.#untilWorking();
    this.#deployment.order({});
  }

  /** Waits for new work in every election, and for newly acknowledged writes through every replica. */
  async #untilWorking(): Promise<void> {
    const { running } = this.#deployment;
    const sinceUs = nowUs();
    for (const election of this.#elections) {
      await this.#deployment.until(`a leader of ${election} works`, () =>
        running.some((service) => service.electionsLedSince(sinceUs).has(election)),
      );
    }
    for (const replica of running.filter(({ program }) => program === 'replica' || program === 'host')) {
      await this.#deployment.until(`${replica.name} writes`, () => replica.reports('written', sinceUs).length > 2);
    }
  }
}
