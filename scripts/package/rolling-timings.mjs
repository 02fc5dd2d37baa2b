// Takes the README's election from default to relaxed timings and back, node by node, and cuts off the leader at each step.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { check, expectEqual } from './check.mjs';
import { overlapsOf, ProbedInstance, untilAgreed, writeProbedProgram } from './probed-instance.mjs';
import { UserProject } from './user-project.mjs';

/** One process, behind a TCP proxy that can hold its traffic without closing the connection. */
class Instance extends ProbedInstance {
  #sockets = new Set();
  #isCut = false;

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

  restart(timings) {
    return super.restart(timings, `nats://127.0.0.1:${this.proxy.address().port}`);
  }

  async close() {
    await super.close();
    for (const socket of this.#sockets) socket.destroy();
    this.proxy?.close();
  }
}

export function prepareRollingTimings(folder, tarball) {
  return UserProject.create(folder, [tarball, 'nats']);
}

export async function checkRollingTimings(user, server) {
  writeProbedProgram(user, server);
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
