// Preloaded into a process of `graft kv`. It measures the event loop and the memory from the inside, and does for the
// benchmark what the command has no route for.
import { dirname, join } from 'node:path';
import { PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { keyOf, VALUE_BYTES } from './keys.mjs';

const TICK_MS = 2;
const OUTSTANDING = 1_000;

const { Replica } = await import(pathToFileURL(join(dirname(process.argv[1]), '../replica/index.js')).href);

/** The longest block and the peak memory, from its creation until `end()`. */
class Meter {
  #gaps = [];
  #collections = [];
  #lastTickMs = performance.now();
  #peakBytes = process.memoryUsage.rss();
  #maxRssBefore = process.resourceUsage().maxRSS;
  #timer = setInterval(() => this.#tick(), TICK_MS).unref();
  #observer = new PerformanceObserver((list) => this.#collections.push(...list.getEntries()));

  constructor() {
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  async end() {
    // The last gap, and the report of the last collection, are still to come.
    await sleep(5 * TICK_MS);
    clearInterval(this.#timer);
    this.#collections.push(...this.#observer.takeRecords());
    this.#observer.disconnect();
    const blockMs = this.#gaps.reduce((most, gap) => Math.max(most, gap.to - gap.from - this.#collectingMs(gap)), 0);
    // Samples miss a peak inside a block. The kernel does not, but it knows only the highest one since the start.
    const { maxRSS } = process.resourceUsage();
    return { blockMs, peakBytes: maxRSS > this.#maxRssBefore ? maxRSS * 1_024 : this.#peakBytes };
  }

  #tick() {
    const [from, to] = [this.#lastTickMs + TICK_MS, performance.now()];
    if (to - from > 1) this.#gaps.push({ from, to });
    this.#lastTickMs = to;
    this.#peakBytes = Math.max(this.#peakBytes, process.memoryUsage.rss());
  }

  #collectingMs({ from, to }) {
    const overlap = ({ startTime, duration }) => Math.min(to, startTime + duration) - Math.max(from, startTime);
    return this.#collections.reduce((sum, each) => sum + Math.max(0, overlap(each)), 0);
  }
}

let replica;
let meter;
// Up to release 0.4, a map starts its replica with the public method.
const method = 'startMap' in Replica ? 'startMap' : 'start';
const start = Replica[method].bind(Replica);
Replica[method] = async (...args) => {
  meter = new Meter();
  const started = await start(...args);
  replica = started.replica ?? started;
  return started;
};

const CALLS = {
  /** Returns the figures since the last call, or since the start. */
  async measure() {
    const figures = await meter.end();
    meter = new Meter();
    return figures;
  },

  /** Proposes the commands of `PUT`. Over HTTP, a million would take minutes. */
  async fill(count) {
    await replica.read(() => true);
    const set = (at) => replica.propose({ key: keyOf(at), value: String(at).padEnd(VALUE_BYTES, 'x') });
    for (let at = 0; at < count; at += OUTSTANDING) {
      await Promise.all(Array.from({ length: Math.min(OUTSTANDING, count - at) }, (_, offset) => set(at + offset)));
    }
  },

  async takeSnapshot() {
    // Without a new entry there would be nothing to do.
    await replica.propose({ key: 'probe', value: 'x' });
    await replica.takeSnapshot();
  },
};

process.on('message', ({ name, args }) =>
  CALLS[name](...args).then(
    (result) => process.send({ result }),
    (error) => process.send({ error: error.message }),
  ),
);
process.on('disconnect', () => process.exit(1));
