import type { Session } from '../../../core/pool/ids.js';
import { Pool } from '../../../pool/member/pool.js';
import type { MembershipStatus } from '../../../pool/member/status.js';
import type { FaultyMachine } from '../../simulation/faults/common-faults.js';
import { ProcessHost, type SimulatedProcess } from '../../simulation/machine/process-host.js';
import type { Death } from '../../simulation/plan/plan.js';
import type { MemberPlan } from '../plan/pool-plan.js';
import type { PoolMemberView } from '../pool-events.js';
import type { PoolServiceFactory } from '../pool-service.js';
import type { PoolMachinePorts } from './pool-machine-ports.js';

/** A machine without a disk. It runs copies of the service, one after the other. */
export class MemberMachine implements PoolMemberView, FaultyMachine {
  readonly id: string;
  readonly #ports: PoolMachinePorts;
  readonly #service: PoolServiceFactory;
  readonly #host: ProcessHost<Pool>;
  #session: Session | undefined;

  constructor({ id, rate }: MemberPlan, service: PoolServiceFactory, ports: PoolMachinePorts) {
    this.id = id;
    this.#ports = ports;
    this.#service = service;
    const { seed } = ports.plan;
    this.#host = new ProcessHost({ ...ports, id, seed, rate, run: (process) => this.#run(process) });
  }

  get life(): number {
    return this.#host.life;
  }

  get condition(): PoolMemberView['condition'] {
    return this.#host.condition;
  }

  get isReady(): boolean {
    return this.#host.program !== undefined && !this.#host.isClosing;
  }

  /** The pool as this copy sees it, once it has joined. */
  get pool(): Pool | undefined {
    return this.#host.program;
  }

  get session(): Session | undefined {
    return this.pool === undefined ? undefined : this.#session;
  }

  status(): MembershipStatus | undefined {
    return this.pool?.status();
  }

  isLeader(election: string): boolean {
    return this.pool?.isLeader(election) ?? false;
  }

  start(): void {
    this.#host.start();
  }

  /** Ends the process at once. A power cut does no more harm than a kill, since there is no disk. */
  crash(_how: Death): void {
    this.#host.crash();
  }

  close(): Promise<void> {
    return this.#host.close();
  }

  stop(how: 'pause' | 'suspend'): () => void {
    return this.#host.stop(how);
  }

  jumpWall(byMs: number): void {
    this.#host.jumpWall(byMs);
  }

  abandon(): void {
    this.#host.abandon();
  }

  async #run(process: SimulatedProcess<Pool>): Promise<void> {
    const { plan, tell, broken } = this.#ports;
    const { clock, serviceClock, rng, driver, isAlive } = process;
    const by = this.id;
    const service = this.#service({ id: by, life: this.life, clock: serviceClock, random: rng });
    const { drainTimeoutMs } = service;
    const pool = await Pool.join({ name: plan.pool, member: by, rpc: driver, clock, rng, drainTimeoutMs });
    if (!isAlive()) return;
    process.program = pool;
    this.#session = pool.status().session;
    pool.on('elected', (leadership) => {
      if (isAlive()) tell({ kind: 'elected', by, ...leadership });
    });
    pool.on('deposed', (leadership) => {
      if (isAlive()) tell({ kind: 'deposed', by, ...leadership });
    });
    pool.on('asyncError', ({ code, message, cause }) => {
      if (isAlive()) tell({ kind: 'error', by, code, text: message });
      if (code === 'HANDLER_FAILED') broken(cause);
    });
    await service.run?.(pool);
  }
}
