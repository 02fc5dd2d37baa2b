import { nowMs } from './reports.mjs';

const STYLES = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, cyan: 36 };
/**
 * The time in which reports of several processes arrive, in milliseconds. They are printed in the order of their own
 * times.
 */
const ORDER_WINDOW_MS = 40;
const REFRESH_MS = 100;

/** Prints lines in the order of their times. A terminal also has one line at the bottom that changes in place. */
export class Screen {
  #stream;
  #isTerminal;
  #hasColours;
  #startedAtMs = nowMs();
  #entries = [];
  #timer;
  #liveText = () => undefined;
  #isLiveShown = false;
  #beforePrinting = () => undefined;
  #afterPrinting = () => undefined;

  constructor(stream) {
    this.#stream = stream;
    this.#isTerminal = stream.isTTY === true && process.env.TERM !== 'dumb';
    this.#hasColours = this.#isTerminal && !process.env.NO_COLOR;
    this.#timer = setInterval(() => this.#print(nowMs() - ORDER_WINDOW_MS), REFRESH_MS / 2);
  }

  get isTerminal() {
    return this.#isTerminal;
  }

  /** Adds a style to `text`, if the terminal has colours. */
  style(name, text) {
    return this.#hasColours ? `\x1b[${STYLES[name]}m${text}\x1b[0m` : text;
  }

  /** Prints a line without a time. */
  line(text = '') {
    this.#entries.push({ atMs: nowMs(), text });
  }

  /** Prints a line about an event at `atMs`. */
  event(atMs, text) {
    const seconds = ((atMs - this.#startedAtMs) / 1000).toFixed(3).padStart(8);
    this.#entries.push({ atMs, text: `${this.style('dim', seconds)}  ${text}` });
  }

  /** Shows the result of `text()` at the bottom of a terminal, from now on. */
  showLive(text) {
    if (this.#isTerminal) this.#liveText = text;
  }

  /** Calls `before` and `after` around each output, for a prompt that has to move. */
  aroundPrinting({ before, after }) {
    this.#beforePrinting = before;
    this.#afterPrinting = after;
  }

  /** Prints everything that waits. */
  drain() {
    this.#print(Number.POSITIVE_INFINITY);
  }

  close() {
    this.#liveText = () => undefined;
    this.drain();
    clearInterval(this.#timer);
  }

  #clear() {
    if (this.#isLiveShown) this.#stream.write('\r\x1b[2K');
    this.#isLiveShown = false;
    this.#beforePrinting();
  }

  #print(untilMs) {
    const due = this.#entries.filter(({ atMs }) => atMs <= untilMs).sort((one, other) => one.atMs - other.atMs);
    this.#entries = this.#entries.filter(({ atMs }) => atMs > untilMs);
    const live = this.#liveText();
    if (due.length === 0 && live === undefined && !this.#isLiveShown) return;
    this.#clear();
    for (const { text } of due) this.#stream.write(`${text}\n`);
    if (live !== undefined) {
      const columns = this.#stream.columns ?? 80;
      this.#stream.write(live.slice(0, columns - 1));
      this.#isLiveShown = true;
    }
    this.#afterPrinting();
  }
}
