import { GraftError } from '../../base/errors.ts';
import type { Clock } from '../../runtime/clock.ts';
import { byScheduleName } from '../../schedule/core/schedule-status.ts';
import { serveFromStore, storeNeeded } from '../../schedule/direct-access.ts';
import { stillScheduled, unknownSchedule } from '../../schedule/remote-trigger.ts';
import type { ScheduleAccess } from '../../schedule/schedule-controls.ts';
import type { Schedules } from '../../schedule/schedules.ts';

/** The node that has the schedules. */
interface ScheduledNode {
  readonly settings: { readonly id: string };
  readonly reporter: { readonly clock: Clock };
  readonly fencingToken: number | undefined;
  readonly leader: string | undefined;
}

/** A node forwards nothing, so only the leader serves these calls. A removal needs just the store. */
export function nodeScheduleAccess(
  schedules: Schedules,
  node: ScheduledNode,
  assertOpen: (call: string) => void,
): ScheduleAccess {
  const ledTerm = (call: string): number => {
    assertOpen(call);
    const { fencingToken: term, leader = 'nobody' } = node;
    if (term !== undefined) return term;
    const text = `node ${node.settings.id} does not lead; ${leader} does, as far as is known`;
    throw new GraftError(
      'NOT_LEADER',
      `${text}: call ${call === 'continue' ? 'resume' : call}() on the leader, or use graft ${call === 'trigger' ? call : 'schedules'}`,
    );
  };
  return {
    async list() {
      ledTerm('list');
      return schedules
        .names()
        .map((name) => schedules.statusOf(name))
        .sort(byScheduleName);
    },
    async send(schedule, command, { store, signal = new AbortController().signal }) {
      if (command !== 'remove') {
        const term = ledTerm(command === 'status' ? 'runs' : typeof command === 'number' ? 'trigger' : command);
        return await schedules.serve(schedule, { term, command: String(command), signal });
      }
      assertOpen(command);
      if (schedules.has(schedule)) throw stillScheduled(schedule);
      if (store === undefined) throw storeNeeded(schedule);
      const outcome = await serveFromStore(store, { schedule, id: '', command, clock: node.reporter.clock, signal });
      if (outcome === undefined) throw unknownSchedule(schedule, schedules.names());
      return outcome;
    },
  };
}
