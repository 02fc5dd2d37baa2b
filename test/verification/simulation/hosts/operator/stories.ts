import { type Action, drawOperatorPlan, type OperatorPlan } from './plan.ts';

/** An action on the group `p0`, by default on host `a`. */
export function action(kind: Action['kind'], more: Partial<Action> = {}): Action {
  return { kind, name: 'p0', via: 'a', whom: 'a', voters: undefined, manner: 'once', forMs: 0, salt: 0, ...more };
}

/** A plan with a fixed schedule. Three hosts on a reliable network have created and backed up `p0` by 5,000 ms. */
export function storyPlan(schedule: OperatorPlan['schedule'], quietAtMs: number): OperatorPlan {
  const founders = ['a', 'b', 'c'];
  return {
    ...drawOperatorPlan(1),
    ...{ founders, quietAtMs, hasOutage: false, changesHosts: false, balance: false },
    machines: founders.map((id) => ({ id, rate: 1 })),
    network: { delayMs: [1, 2], loss: 0, repeat: 0, reorder: false },
    disk: { stepMs: 0, failure: 0 },
    schedule: [{ ...action('create'), atMs: 3_000 }, ...schedule],
  };
}
