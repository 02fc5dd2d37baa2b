import type { Instant } from '../../../../src/base/instants.ts';
import type { Elector } from '../../../../src/election/core/elector.ts';
import { LogWriter, type LogWriterDeps } from '../../../../src/election/node/log-writer.ts';
import { StatusView } from '../../../../src/election/node/status.ts';
import type { Clock } from '../../../../src/runtime/clock.ts';
import { type StepHandler, StepLoop } from '../../../../src/runtime/step-loop.ts';

// Parts of a node with one duty left undone each. Everything else is the real thing.

/** Rule 8: whether it leads is what it was last told, and not what the clock says. */
export class ViewByTheLastEvent extends StatusView {
  readonly #elector: Elector;

  constructor(elector: Elector, startedAtMs: number) {
    super(elector, startedAtMs);
    this.#elector = elector;
  }

  override isLeader(_at: Instant): boolean {
    return this.#elector.state === 'LEADER';
  }
}

/** Rule 1, term and vote: messages that rely on a write are sent while it is under way. */
export class WriterThatDoesNotWait extends LogWriter {
  constructor(deps: LogWriterDeps) {
    let before: Promise<void> = Promise.resolve();
    const persist: LogWriterDeps['persist'] = async (effect) => {
      before = before.then(() => deps.persist(effect)).catch(() => undefined);
    };
    super({ ...deps, persist });
  }
}

/** Section 5 of the design: a failed write is treated as successful. */
export class WriterThatIgnoresFailedWrites extends LogWriter {
  constructor(deps: LogWriterDeps) {
    super({ ...deps, persist: (effect) => deps.persist(effect).catch(() => undefined) });
  }
}

/** Section 2 of the design: a timer that is due acts before the messages that have already arrived. */
export class LoopThatLetsNoInputIn<Input, Effect> extends StepLoop<Input, Effect> {
  constructor(clock: Clock, handler: StepHandler<Input, Effect>) {
    let due: (() => void) | undefined;
    const impatient: Clock = {
      isSimulated: true,
      nowMs: () => clock.nowMs(),
      wallMs: () => clock.wallMs(),
      setTimer: (delayMs, callback) =>
        clock.setTimer(delayMs, () => {
          callback();
          const act = due;
          due = undefined;
          act?.();
        }),
      afterPendingInput: (callback) => {
        due = callback;
        return {
          cancel: () => {
            due = undefined;
          },
        };
      },
    };
    super(impatient, handler);
  }
}
