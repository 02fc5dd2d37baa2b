import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WallClock } from '../../support/wall-clock.ts';
import { nowUs } from '../processes/clock.ts';
import type { Sighting } from '../processes/history.ts';
import { LogWatch } from '../processes/log-watch.ts';
import { Cleanup } from './cleanup.ts';
import { type Cast, isDiskless, OLD_MACHINE } from './fault.ts';
import { HttpNetwork } from './http-network.ts';
import { votedTermIn } from './journal-term.ts';
import { LogDisk } from './log-disk.ts';
import { MemberChanges } from './member-changes.ts';
import { MemberLife } from './member-life.ts';
import type { ProcessPlan } from './member-settings.ts';
import { NatsNetwork } from './nats-network.ts';
import type { Network, Server } from './network.ts';
import { PostgresNetwork } from './postgres-network.ts';
import type { TakenWrite } from './register.ts';
import { Supervisor } from './supervisor.ts';
import { openVault, type Vault } from './vault.ts';
import { VoterChanges } from './voter-changes.ts';

export interface StageOptions {
  readonly cast: Cast;
  /** Where histories, and what processes said on stderr, stay. */
  readonly directory: string;
  /** The path of libfaketime, where there is one. */
  readonly clockLibrary: string | undefined;
  /** The folder of PostgreSQL's programs, if the cast needs them. */
  readonly postgresBin: string | undefined;
  readonly trustsEvents: boolean;
}

interface Parts {
  readonly cleanup: Cleanup;
  readonly network: Network;
  readonly servers: ReadonlyMap<string, Server>;
  readonly vault: Vault;
  readonly disk: LogDisk;
  readonly clock: WallClock;
  /** Where the logs are. */
  readonly scratch: string;
}

/** Everything that faults are done to: members, what they talk over, their disks, their clocks. */
export class Stage implements AsyncDisposable {
  readonly cast: Cast;
  readonly members: ReadonlyMap<string, Supervisor>;
  readonly voters: VoterChanges;
  readonly replicas: MemberChanges;
  readonly network: Network;
  /** None where the members are each other's peers. */
  readonly servers: ReadonlyMap<string, Server>;
  readonly disk: LogDisk;
  readonly clock: WallClock;
  readonly #options: StageOptions;
  readonly #parts: Parts;
  readonly #logs: LogWatch;
  readonly #beganUs = nowUs();

  private constructor(options: StageOptions, parts: Parts) {
    const { cast } = options;
    this.#options = options;
    this.#parts = parts;
    this.cast = cast;
    this.network = parts.network;
    this.servers = parts.servers;
    this.disk = parts.disk;
    this.clock = parts.clock;
    // The journals of a pool's voters are read at the end.
    const areNodes = cast.voters.length === 0 && !isDiskless(cast) && !cast.isReplicated;
    const logs = areNodes ? cast.members.map((id) => this.#logOf(id)) : [];
    this.#logs = new LogWatch(() => logs);
    parts.cleanup.add(() => this.#logs.stop());
    this.members = new Map(cast.members.map((id) => [id, new Supervisor(id, (name) => this.#spawn(id, name))]));
    parts.cleanup.add(() => Promise.all([...this.members.values()].map((member) => member.destroy())));
    this.voters = new VoterChanges({
      voters: cast.voters,
      members: this.members,
      directoryOf: (id) => this.#logOf(id),
      serverUrls: [...this.servers.values()].map(({ url }) => url),
    });
    this.replicas = new MemberChanges(this, this.#founders);
    for (const member of this.members.values()) if (!cast.spares.includes(member.id)) member.switchOn();
  }

  /** Starts the servers, where there are any, and all members, each with a new log. */
  static async open(options: StageOptions): Promise<Stage> {
    const { cast, directory } = options;
    const cleanup = new Cleanup();
    try {
      const scratch = await mkdtemp(join(tmpdir(), 'graft-chaos-'));
      cleanup.add(() => rm(scratch, { recursive: true, force: true }));
      await mkdir(join(directory, 'histories'), { recursive: true });
      const disk = new LogDisk(join(scratch, 'full'));
      const isGuarded = !options.trustsEvents;
      const vault = await openVault(cleanup, { transport: cast.transport, isGuarded, directory: scratch });
      const clock = new WallClock(join(scratch, 'clock'), options.clockLibrary);
      const network = cleanup.use(await startNetwork(options, scratch));
      const servers: ReadonlyMap<string, Server> = network.servers ?? new Map();
      return new Stage(options, { cleanup, network, servers, vault, disk, clock, scratch });
    } catch (error) {
      await cleanup[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The member that leads, by what it told last; of two, the one of the newer term. */
  get leader(): Supervisor | undefined {
    const leads = ({ current }: Supervisor): number => current?.leads ?? 0;
    const [first] = [...this.members.values()].sort((one, other) => leads(other) - leads(one));
    return first !== undefined && leads(first) > 0 ? first : undefined;
  }

  /** What the logs held so far. */
  get sightings(): readonly Sighting[] {
    return this.#logs.sightings;
  }

  /** What was wrong with logs that could not be understood. */
  get corruptLogs(): readonly string[] {
    return this.#logs.corrupt;
  }

  /** The newest term of the run's election that each voter of a pool has voted in, by its journal. */
  async votedTerms(): Promise<readonly number[]> {
    return await Promise.all(this.voters.seated.map((id) => votedTermIn(join(this.#logOf(id), 'journal'))));
  }

  /** Removes the log of a member whose process has ended. */
  async loseDisk(id: string): Promise<void> {
    await rm(this.#logOf(id), { recursive: true, force: true });
  }

  /** What the register took. */
  taken(): Promise<readonly TakenWrite[]> {
    return this.#parts.vault.taken();
  }

  /** Asks all members to end, one after the other, as a rolling stop does, and looks at the logs once more. */
  async close(): Promise<void> {
    for (const member of this.members.values()) await member.close();
    await this.#logs.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#parts.cleanup[Symbol.asyncDispose]();
  }

  get #founders(): readonly string[] {
    return this.cast.members.filter((id) => !this.cast.spares.includes(id));
  }

  #logOf(id: string): string {
    return join(this.#parts.scratch, `${id}.log`);
  }

  #spawn(id: string, name: string): MemberLife {
    const { directory, trustsEvents } = this.#options;
    const { network, vault, disk, clock } = this.#parts;
    const { voters, spares, members, diskMember, isOnJetstream, isReplicated } = this.cast;
    const history = join(directory, 'histories', `${name.replace('#', '-')}.jsonl`);
    const common = { id, driver: network.driverOf(id), history };
    const leading = { ...common, register: vault.settings, trustsEvents };
    const voting = { log: this.#logOf(id), fullFlag: id === diskMember ? disk.flag : undefined };
    const planOf = (): ProcessPlan => {
      if (isReplicated) {
        const directory = this.#logOf(id);
        const { fullFlag } = voting;
        const founders = this.replicas.joiners.has(id) ? undefined : this.#founders;
        const settings = { ...leading, directory, fullFlag, founders, beganUs: this.#beganUs };
        return { program: 'replica-member', settings };
      }
      if (isDiskless(this.cast)) return { program: 'pool-member', settings: { ...leading, isOnJetstream } };
      if (voters.length === 0) return { program: 'member', settings: { ...leading, ...voting, voters: members } };
      if (![...voters, ...spares].includes(id))
        return { program: 'pool-member', settings: { ...leading, isOnJetstream } };
      const voter = id === OLD_MACHINE ? this.voters.oldVoter : id;
      return {
        program: 'pool-voter',
        settings: { ...common, ...voting, voter, voters: [...new Set([...voters, voter])] },
      };
    };
    return new MemberLife(name, {
      plan: planOf(),
      env: { ...process.env, ...(id === this.cast.clockMember && clock.env) },
      stderr: join(directory, 'histories', `${id}.stderr`),
    });
  }
}

function startNetwork({ cast, postgresBin }: StageOptions, scratch: string): Promise<Network> {
  const { transport, servers, members, isOnJetstream } = cast;
  if (transport === 'nats') return NatsNetwork.start(servers, members, isOnJetstream ? scratch : undefined);
  if (transport !== 'postgres') return HttpNetwork.start(members, transport);
  if (postgresBin === undefined) throw new Error('the programs of PostgreSQL are missing');
  return PostgresNetwork.start(servers, members, postgresBin);
}
