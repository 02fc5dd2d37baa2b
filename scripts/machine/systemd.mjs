// Runs the shipped unit under systemd. Three instances of it stand for three hosts, so a drop-in gives them one cluster
// name, and timings that suit the emulator.
import assert from 'node:assert/strict';
import { check } from '../package/check.mjs';

/**
 * @typedef {import('./guest.mjs').Guest} Guest
 * @typedef {{ unit: string, term: number }} Program
 */

/** The lines of guest/worker.sh. Those of a child that exits at once may lack the name of the unit, but not this one. */
const JOURNAL = 'journalctl -o cat -t graft';
const TIMINGS = '--election-timeout-min 8s --election-timeout-max 10s --heartbeat-interval 1500ms';

/** The manual's steps, for a single voter. A stand-in for the time service holds back its target. */
const INSTALL = `cd /usr/lib/node_modules/graft-election/deploy/systemd
  install -m 644 graft@.service /etc/systemd/system/
  install -D -m 600 reports.env /etc/graft/reports.env
  sed -i 's/nats.example/127.0.0.1/; s,^PROGRAM=.*,PROGRAM=/bin/sh /opt/check/worker.sh,' /etc/graft/reports.env
  for id in host-a host-b host-c; do
    sed "s/^ID=.*/ID=$id/" /etc/graft/reports.env >/etc/graft/$id.env
    mkdir -p /etc/systemd/system/graft@$id.service.d
    { printf '[Unit]\\nAfter=nats-server.service\\n[Service]\\nExecStart=\\n'
      sed -n '/^ExecStart/s/--cluster %i/--cluster three ${TIMINGS}/p' graft@.service
    } >/etc/systemd/system/graft@$id.service.d/three.conf
  done
  sed -i 's/^VOTERS=.*/VOTERS=host-a/' /etc/graft/reports.env
  systemctl daemon-reload
  systemctl enable --now nats-server
  systemd-run --no-block --collect -u clock -p Type=oneshot -p Before=time-sync.target -p Wants=time-sync.target \\
    sh -c 'until test -e /run/synchronized; do sleep 1; done'
  systemctl enable --now --no-block graft@reports`;

/** @param {string} unit */
const mainPid = (unit) => `$(systemctl show -P MainPID ${unit})`;
/** @param {string} unit */
const guardPid = (unit) => `$(pgrep -P ${mainPid(unit)})`;
/** @type {(guest: Guest, unit: string) => Promise<unknown>} */
const killBoth = (guest, unit) =>
  guest.sh(`both="${mainPid(unit)} ${guardPid(unit)}"; kill -STOP $both; kill -9 $both`);

/**
 * What happens to the leader's unit. After a graceful event, the program must also have had the time to finish.
 * @type {Record<string, { isGraceful?: true, act(guest: Guest, unit: string): Promise<unknown> }>}
 */
const EVENTS = {
  'a stop and a start': {
    isGraceful: true,
    act: (guest, unit) =>
      guest.sh(`systemctl stop ${unit}; test $(systemctl show -P Result ${unit}) = success; systemctl start ${unit}`),
  },
  'a restart': { isGraceful: true, act: (guest, unit) => guest.sh(`systemctl restart ${unit}`) },
  'systemctl kill': { act: (guest, unit) => guest.sh(`systemctl kill ${unit}`) },
  'SIGKILL of graft run': { act: (guest, unit) => guest.sh(`kill -9 ${mainPid(unit)}`) },
  'SIGKILL of its guard': { act: (guest, unit) => guest.sh(`kill -9 ${guardPid(unit)}`) },
  'SIGKILL of both': { act: killBoth },
  // All three voters stop together, so the lease may end before the program has finished.
  'a reboot': { act: (guest) => guest.reboot() },
  'a power cut': {
    async act(guest) {
      await guest.sh('journalctl --sync');
      await guest.cutPower();
      await guest.boot();
    },
  },
};

/** @param {Guest} guest */
export async function checkSystemd(guest) {
  await check('systemd: the unchanged unit waits for the clock, and starts its program', async () => {
    await guest.sh(INSTALL);
    await guest
      .sh('systemctl list-jobs | grep "graft@reports.* waiting"')
      .finally(() => guest.sh('touch /run/synchronized'));
    await guest.until(`${JOURNAL} | grep 'host-a works'`);
  });
  await guest.sh('systemctl disable --now graft@reports');
  const single = await latestProgram(guest);
  await guest.sh('systemctl enable --now graft@host-{a,b,c}; sync');
  await nextProgram(guest, single);

  for (const [name, { isGraceful, act }] of Object.entries(EVENTS)) {
    await check(`systemd: after ${name}, one program runs, with a greater token`, async () => {
      const before = await healthyLeader(guest);
      await act(guest, before.unit);
      await nextProgram(guest, before);
      assert.equal(await guest.sh(`${JOURNAL} | grep ' overlaps ' || true`), '');
      if (isGraceful) await guest.sh(`${JOURNAL} | grep ' finished ${before.term}$'`);
    });
  }

  // This is why the unit does not wait for the guard to send SIGTERM when `graft run` is killed.
  await check(
    'systemd: control: if the unit waits for its processes, two programs run after SIGKILL of both',
    async () => {
      await guest.sh(`mkdir /etc/systemd/system/graft@.service.d
      printf '[Service]\\nKillMode=control-group\\nKillSignal=SIGCONT\\n' >/etc/systemd/system/graft@.service.d/wait.conf
      systemctl daemon-reload`);
      await killBoth(guest, (await healthyLeader(guest)).unit);
      await guest.until(`${JOURNAL} | grep ' overlaps '`);
    },
  );
  await guest.sh(
    'rm -rf /etc/systemd/system/graft@.service.d; systemctl daemon-reload; systemctl disable --now graft@host-{a,b,c} nats-server',
  );
}

/**
 * @param {Guest} guest
 * @returns {Promise<Program>}
 */
async function latestProgram(guest) {
  const [id, , term] = (await guest.sh(`${JOURNAL} | grep -E '^host-. works ' | tail -1`)).split(' ');
  return { unit: `graft@${id}`, term: Number(term ?? 0) };
}

/**
 * @param {Guest} guest
 * @param {Program} previous
 */
function nextProgram(guest, { term }) {
  return guest.until(`test "$(${JOURNAL} | awk '$2 == "works" { term = $3 } END { print term }')" -gt ${term}`);
}

/**
 * Waits for all three voters first, since one that is still starting would count as a second failure.
 * @param {Guest} guest
 */
async function healthyLeader(guest) {
  await guest.until(`for unit in graft@host-{a,b,c}; do
    journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID $unit) | grep 'leads term'
  done`);
  return await latestProgram(guest);
}
