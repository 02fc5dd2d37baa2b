import type { RunView, ScheduleView, Snapshot } from '../page-protocol.ts';
import { byId, html, KeyedRows, setText } from './elements.ts';

const FIELDS = [
  ['lastRun', 'Last run'],
  ['lastSuccess', 'Last success'],
  ['nextRun', 'Next run'],
] as const;

/** The schedules of a cluster or pool. It is hidden if there are none. */
export class SchedulesCard {
  readonly #rows = new KeyedRows<ScheduleRow>(byId('schedules'));

  show({ schedules, omittedSchedules }: Pick<Snapshot, 'schedules' | 'omittedSchedules'>): void {
    byId('schedules-card').hidden = schedules.length + omittedSchedules === 0;
    setText(byId('schedules-title'), omittedSchedules > 0 ? `Schedules (${omittedSchedules} not shown)` : 'Schedules');
    const names = schedules.map(({ name }) => name);
    const rows = this.#rows.show(names, (name) => new ScheduleRow(name));
    for (const [index, schedule] of schedules.entries()) rows[index]?.show(schedule);
  }
}

class ScheduleRow {
  readonly element: Element;
  readonly #pattern = html('code');
  readonly #state = html('span');
  readonly #error = html('p', { 'data-tone': 'bad' });
  readonly #fields = FIELDS.map(([field, label]) => ({ field, label, value: html('dd') }));
  readonly #runList = html('ol');
  readonly #runs = new KeyedRows(this.#runList);
  readonly #hint = html('p', { 'data-tone': 'unseen' });
  readonly #history = html('details');

  constructor(name: string) {
    const title = html('p', { class: 'schedule-title' }, html('b', {}, name), ' ', this.#pattern, ' ', this.#state);
    const fields = this.#fields.map(({ label, value }) => html('div', {}, html('dt', {}, label), value));
    this.#history.append(html('summary', { 'aria-label': `Runs of ${name}` }, 'Runs'), this.#runList, this.#hint);
    this.#hint.append('The status has no room for them: see ', html('code', {}, `graft schedules runs ${name}`));
    this.element = html('li', {}, title, html('dl', {}, ...fields), this.#error, this.#history);
  }

  show(schedule: ScheduleView): void {
    const { pattern, state, error, failedOn, runs } = schedule;
    setText(this.#pattern, pattern);
    this.#state.dataset['tone'] = state.tone;
    setText(this.#state, state.text);
    for (const { field, value } of this.#fields) setText(value, schedule[field]);
    setText(this.#error, error === '' ? '' : `Last error: ${error} (see the log of ${failedOn})`);
    this.#history.hidden = runs.length === 0 && schedule.lastRun === '-';
    this.#hint.hidden = runs.length > 0;
    // The key is the content, so a run that has not changed keeps the reader's selection.
    const keys = runs.map((run) => JSON.stringify(run));
    this.#runs.show(keys, (key) => ({ element: runItem(JSON.parse(key)) }));
  }
}

function runItem({ scheduled, outcome, attempts, started, duration, instance, error }: RunView): Element {
  const facts = Object.entries({ attempt: attempts, started, took: duration, on: instance });
  const details = facts.flatMap(([label, value]) => (value === '-' ? [] : `${label} ${value}`)).join(', ');
  const title = html('span', {}, `${scheduled} `, html('b', { 'data-tone': outcome.tone }, outcome.text));
  return html('li', { class: 'run' }, title, html('span', { 'data-tone': 'unseen' }, details), html('span', {}, error));
}
