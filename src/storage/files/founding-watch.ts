import { causeText, GraftError } from '../../base/errors.ts';
import type { FoundingMark } from './founding-mark.ts';

const POLL_MS = 250;

/** A replica or a pool voter, as its {@link FoundingWatch} sees it. */
export interface FoundingMember {
  /** Stops with the member, and so ends the polling. */
  readonly timer: { setTimer(delayMs: number, callback: () => void): unknown };
  readonly reporter: { report(error: GraftError): void; log(level: 'info', text: string): void };
  /** Whether the directory durably belongs to a cluster. */
  hasCluster(): boolean;
  /** Whether the member has no cluster, and may not found one. */
  awaitsCluster(): boolean;
  onMark(isPresent: boolean): void;
}

/** Tells a member without a cluster whether `graft init` has marked its directory, and removes the mark once it has one. */
export class FoundingWatch {
  readonly #mark: FoundingMark;
  readonly #member: FoundingMember;
  #wasPresentAtStart = false;
  #isPresent = false;
  #removal: Promise<void> | undefined;

  constructor(mark: FoundingMark, member: FoundingMember) {
    this.#mark = mark;
    this.#member = member;
  }

  /** Call it before the member's core starts. Never rejects. */
  async load(): Promise<void> {
    this.#wasPresentAtStart = await this.#read();
  }

  /** Call it right after the member's core has started. */
  start(): void {
    this.removeIfSpent();
    this.#follow(this.#wasPresentAtStart);
    if (!this.#member.awaitsCluster()) return;
    const { directory } = this.#mark;
    this.#member.reporter.log(
      'info',
      `${directory} belongs to no cluster, and waits for a running one. Only for a new cluster, run graft init on the ` +
        'directory of each founder. If a volume is missing, stop this member and mount it',
    );
  }

  /** Removing the mark any earlier would make a crash during the founding need a second `graft init`. */
  removeIfSpent(): void {
    if (this.#removal !== undefined || !this.#member.hasCluster()) return;
    this.#removal = this.#mark.remove().catch((cause: unknown) => {
      const text = `the mark of graft init in ${this.#mark.directory} could not be removed: ${causeText(cause)}`;
      this.#member.reporter.report(
        new GraftError('LOG_WRITE_FAILED', `${text}. The next start tries again`, { cause }),
      );
    });
    this.#set(false);
  }

  /** Waits for a removal in flight, which could otherwise hit the directory's next owner. Never rejects. */
  async settled(): Promise<void> {
    await this.#removal;
  }

  #follow(isPresent: boolean): void {
    if (this.#removal !== undefined) return;
    this.#set(isPresent);
    this.#member.timer.setTimer(POLL_MS, () => void this.#read().then((found) => this.#follow(found)));
  }

  #set(isPresent: boolean): void {
    if (isPresent === this.#isPresent) return;
    this.#isPresent = isPresent;
    this.#member.onMark(isPresent);
  }

  /** An unreadable directory permits nothing. Its log reports the cause. */
  #read(): Promise<boolean> {
    return this.#mark.exists().catch(() => false);
  }
}
