import type { Clock } from '../../runtime/clock.ts';
import { VERSION } from '../../version.ts';
import type { Session } from '../core/ids.ts';
import type { Notice } from '../core/jetstream/records.ts';
import type { decodeNotice } from '../wire/bucket-json.ts';

/** After how many of its intervals a silent member counts as gone. */
const NOTICES_MISSED = 3;

/** Release 3.0 refuses pauses and requested times beside a member whose notices lack the release. */
export function withRelease(notice: Notice): Notice {
  return notice.kind === 'bucket' ? { ...notice, release: Number.parseInt(VERSION, 10) } : notice;
}

/** The members of a bucket that run release 2.0. */
export class OlderMembers {
  readonly #clock: Clock;
  readonly #present = new Map<Session, { readonly member: string; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  receive(notice: NonNullable<ReturnType<typeof decodeNotice>>): void {
    if (notice.kind === 'absent') this.#present.delete(notice.session);
    if (notice.kind !== 'bucket' || notice.release !== undefined) return;
    this.#present.set(notice.session, {
      member: notice.member,
      untilMs: this.#clock.nowMs() + NOTICES_MISSED * notice.everyMs,
    });
    this.#forgetSilent();
  }

  any(): string | undefined {
    this.#forgetSilent();
    return this.#present.values().next().value?.member;
  }

  #forgetSilent(): void {
    for (const [session, { untilMs }] of this.#present)
      if (untilMs <= this.#clock.nowMs()) this.#present.delete(session);
  }
}
