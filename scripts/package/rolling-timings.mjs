// Takes the README's election from default to relaxed timings and back, node by node, and cuts off the leader at each step.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { Subprocess } from '../harness/subprocess.mjs';
import { check, expectEqual } from './check.mjs';
import { firstProgram } from './documented-programs.mjs';
import { UserProject } from './user-project.mjs';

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

/** One process, behind a TCP proxy that can hold its traffic without closing the connection. */
class Instance {
  /** The probe's latest report. */
  report;
  #sockets = new Set();
  #isCut = false;

  constructor(id, user, leases) {
    Object.assign(this, { id, user, leases });
  }

  async listen(port) {
    this.proxy = createServer((near) => {
      const far = connect(port, '127.0.0.1');
      this.#forward(near, far);
      this.#forward(far, near);
    });
    await once(this.proxy.listen(0, '127.0.0.1'), 'listening');
  }

  #forward(from, to) {
    this.#sockets.add(from.setNoDelay());
    from.on('data', (bytes) => to.write(bytes)).on('error', () => undefined);
    from.on('close', () => this.#sockets.delete(from) && to.end());
    if (this.#isCut) from.pause();
  }

  set isCut(isCut) {
    this.#isCut = isCut;
    for (const socket of this.#sockets) socket[isCut ? 'pause' : 'resume']();
  }

  async restart(timings) {
    await this.child?.stop('SIGTERM');
    this.report = undefined;
    this.child = new Subprocess(process.execPath, ['rolling.mjs', this.id, timings], {
      cwd: this.user.folder,
      env: { ...process.env, NATS_URL: `nats://127.0.0.1:${this.proxy.address().port}` },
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
    for (const socket of this.#sockets) socket.destroy();
    this.proxy?.close();
  }
}

export function prepareRollingTimings(folder, tarball) {
  return UserProject.create(folder, [tarball, 'nats']);
}

export async function checkRollingTimings(user, server) {
  const program = firstProgram(server).program.replace("'reports'", "'rolling'");
  user.write('rolling.mjs', program.replace(/(Node\.start\(\{)(.*\n)/, `$1 timings: process.argv[3],$2${PROBE}`));
  await check(
    'timings change node by node in both directions, and a cut-off leader overlaps with no other',
    async () => {
      const leases = new Map();
      const all = ['a', 'b', 'c'].map((id) => new Instance(id, user, leases));
      const cutOff = [];
      try {
        for (const each of all) await each.listen(Number(new URL(server.url).port));
        for (const each of all) await each.restart('default');
        await untilAgreed(all);
        for (const timings of ['relaxed', 'default']) {
          for (const each of all) {
            await each.restart(timings);
            cutOff.push(await cutOffLongestLease(all));
          }
        }
      } finally {
        await Promise.all(all.map((each) => each.close()));
      }
      expectEqual(cutOff, [3_000, 3_000, 3_000, 3_000, 3_000, 500]);
      expectEqual(overlapsOf([...leases.values()]), []);
    },
  );
}

function untilAgreed(all) {
  const isAgreed = () => all.some(({ id }) => all.every(({ report }) => report?.leader === id));
  return all[0].child.until('all nodes know one leader', isAgreed);
}

/** Lets a node with the longest timings lead, and cuts it off until it is replaced. Returns its election timeout. */
async function cutOffLongestLease(all) {
  await untilAgreed(all);
  const [target, ...others] = all.toSorted((one, other) => other.report.minMs - one.report.minMs);
  await target.child.until(`${target.id} leads`, () => {
    others.find(({ leads }) => leads)?.child.send({ to: target.id });
    return all.every(({ report }) => report.leader === target.id);
  });
  target.isCut = true;
  await target.child.until(`${target.id} is replaced`, () => !target.leads && others.some(({ leads }) => leads));
  target.isCut = false;
  await untilAgreed(all);
  return target.report.minMs;
}

function overlapsOf(leases) {
  return leases.flatMap((one) =>
    leases
      .filter((later) => later.fromMs > one.fromMs && later.fromMs < one.untilMs)
      .map((later) => `${one.key} and ${later.key} for ${Math.round(one.untilMs - later.fromMs)} ms`),
  );
}
