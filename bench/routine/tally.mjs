import { median } from '../statistics.mjs';

const MAX_NOTES = 10;
const GROWTH = { heapKib: ofMedian, descriptors: ofMedian, buffersKib: ofPeak, diskKib: ofPeak, files: ofPeak };

/** What the processes of one run have reported. */
export class Tally {
  calls = 0;
  restarts = 0;
  #counts = { unknown: 0, failed: 0, warnings: 0 };
  /** How often each problem has occurred. Those that differ only in numbers count as one. */
  #problems = new Map();
  /** The numbers of the jobs of each series, which should be consecutive. */
  #jobs = new Map();
  /** How many of those numbers only mark where a series should begin or end. */
  #bounds = 0;
  /** The samples of each process that is never restarted. */
  #samples = new Map();

  failure(source, code, message) {
    this.#note(code === 'OUTCOME_UNKNOWN' ? 'unknown' : 'failed', `${source}: ${code}: ${message}`);
  }

  warning(source, text) {
    this.#note('warnings', `${source}: ${text}`);
  }

  job(series, number) {
    append(this.#jobs, series, number);
  }

  /** Without this, a schedule that stops for good would leave no gap. */
  expectJobs(series, { first, last }) {
    const numbers = this.#jobs.get(series) ?? [];
    this.#jobs.set(series, [first - 1, ...numbers.filter((number) => number >= first && number <= last), last + 1]);
    this.#bounds += 2;
  }

  /** @param sample has some of the keys of `GROWTH`. */
  sample(process, sample) {
    append(this.#samples, process, sample);
  }

  summary() {
    const series = [...this.#jobs.values()];
    const figures = {
      calls: this.calls,
      restarts: this.restarts,
      ...this.#counts,
      jobs: series.flat().length - this.#bounds,
      wrongJobs: series.reduce((sum, numbers) => sum + countMissedOrRepeated(numbers), 0),
    };
    const notes = [...this.#problems.values()].slice(0, MAX_NOTES).map(({ count, text }) => `${count} x ${text}`);
    for (const [key, growth] of Object.entries(GROWTH)) {
      const valuesOf = (samples) => samples.flatMap((sample) => sample[key] ?? []);
      const growths = [...this.#samples].map(([name, samples]) => [name, growth(valuesOf(samples))]);
      figures[key] = Math.max(0, ...growths.map(([, value]) => value));
      if (key === 'heapKib') notes.push(`heap growth in KiB: ${growths.map((pair) => pair.join(' ')).join(', ')}`);
    }
    return { figures, notes };
  }

  #note(kind, text) {
    this.#counts[kind] += 1;
    const key = text.replace(/\d+/g, '');
    const problem = this.#problems.get(key) ?? { count: 0, text };
    problem.count += 1;
    this.#problems.set(key, problem);
  }
}

function append(lists, key, value) {
  if (!lists.has(key)) lists.set(key, []);
  lists.get(key).push(value);
}

function countMissedOrRepeated(numbers) {
  const distinct = [...new Set(numbers)].sort((one, other) => one - other);
  const missed = distinct.at(-1) - distinct[0] + 1 - distinct.length;
  return missed + numbers.length - distinct.length;
}

/** The first third of a run fills the caches, and the other two are compared. */
function ofMedian(values) {
  const third = Math.floor(values.length / 3);
  return third === 0 ? 0 : Math.round(median(values.slice(-third)) - median(values.slice(-2 * third, -third)));
}

/** A log grows until it is compacted, so only a new peak in the last third is growth. */
function ofPeak(values) {
  const third = Math.floor(values.length / 3);
  return third === 0 ? 0 : Math.round(Math.max(...values) - Math.max(...values.slice(0, -third)));
}
