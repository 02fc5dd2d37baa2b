/** The number of subjects that are kept: some 100 KB. */
const MOST = 1_000;

/**
 * The subjects to which a channel published last. They tell which refusals of the server are meant for this channel:
 * others may publish over the same connection. A refusal comes one round trip after the message, so old subjects can be
 * forgotten.
 */
export class RecentSubjects {
  /** In the order of their last use. */
  readonly #subjects = new Set<string>();
  #newest: string | undefined;

  note(subject: string): void {
    if (subject === this.#newest) return;
    this.#newest = subject;
    this.#subjects.delete(subject);
    this.#subjects.add(subject);
    if (this.#subjects.size <= MOST) return;
    const [oldest] = this.#subjects;
    if (oldest !== undefined) this.#subjects.delete(oldest);
  }

  has(subject: string): boolean {
    return this.#subjects.has(subject);
  }
}
