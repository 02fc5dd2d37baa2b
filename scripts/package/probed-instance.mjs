// The README's election as processes that report when they lead.
import { Subprocess } from '../harness/subprocess.mjs';
import { firstProgram } from './documented-programs.mjs';

/**
 * Appended to the program's start. It samples leadership by the machine's monotonic clock, which all processes share.
 * The clock is read on both sides of `status()`, so that a pause can only make a leadership look shorter.
 */
const PROBE = `
const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
setInterval(() => {
  const beforeMs = nowMs();
  const { term, leader, timings } = node.status();
  process.send({ term, leader, fromMs: nowMs(), untilMs: beforeMs, minMs: timings.electionTimeoutMinMs });
}, 10).unref();
process.on('message', ({ to }) => node.transfer({ to }).catch(() => undefined));
process.channel.unref();
`;

export function writeProbedProgram(user, server) {
  const { program } = firstProgram(server);
  user.write('probed.mjs', program.replace(/(Node\.start\(\{)(.*\n)/, `$1 timings: process.argv[3],$2${PROBE}`));
}

/** One process, which records its leaderships in the shared map `leases`. */
export class ProbedInstance {
  /** The probe's latest report. */
  report;

  constructor(id, user, leases) {
    Object.assign(this, { id, user, leases });
  }

  async restart(timings, natsUrl) {
    await this.child?.stop('SIGTERM');
    this.report = undefined;
    this.child = new Subprocess(process.execPath, ['probed.mjs', this.id, timings], {
      cwd: this.user.folder,
      env: { ...process.env, NATS_URL: natsUrl },
      messages: 'ipc',
      timeoutMs: 60_000,
      onMessage: (report) => {
        this.report = report;
        if (!this.leads) return;
        const key = `${this.id} in term ${report.term}`;
        const { fromMs } = this.leases.get(key) ?? report;
        this.leases.set(key, { key, fromMs, untilMs: report.untilMs });
      },
    });
  }

  get leads() {
    return this.report?.leader === this.id;
  }

  async close() {
    await this.child?.stop();
  }
}

export function untilAgreed(all) {
  const isAgreed = () => all.some(({ id }) => all.every(({ report }) => report?.leader === id));
  return all[0].child.until('all nodes know one leader', isAgreed);
}

export function overlapsOf(leases) {
  return leases.flatMap((one) =>
    leases
      .filter((later) => later.fromMs > one.fromMs && later.fromMs < one.untilMs)
      .map((later) => `${one.key} and ${later.key} for ${Math.round(one.untilMs - later.fromMs)} ms`),
  );
}
