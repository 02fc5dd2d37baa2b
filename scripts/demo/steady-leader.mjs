import { nowMs } from './reports.mjs';

/** How many leaders in a row may lose their lease because the machine paused them. */
const MAX_PAUSED = 5;

/**
 * Waits for a leader, which must then stay for `ms` milliseconds. A leader that the machine pauses rightly loses its
 * lease, so the next one is watched instead.
 *
 * @param {object} watch
 * @param {() => Promise<{ id: string, term: number }>} watch.findLeader
 * @param {(leader: { id: string, term: number }) => boolean} watch.leads
 */
export async function steadyLeader({ view, teller, findLeader, leads, ms }) {
  for (let paused = 0; ; paused++) {
    const leader = await findLeader();
    const sinceMs = nowMs();
    try {
      await view.lasts(`${leader.id} leads term ${leader.term}`, () => leads(leader), ms);
      return leader;
    } catch (error) {
      // A pause shows only when the former leader reports again.
      await findLeader();
      if (!view.wasPausedSince(sinceMs) || paused === MAX_PAUSED) throw error;
      teller.say(`This machine paused ${leader.id}, so the demo watches the leader again.`);
    }
  }
}
