import { createInterface } from 'node:readline';
import { nowMs } from './reports.mjs';
import { narrate } from './teller.mjs';

/** Executes the user's commands until they quit. Rejects if the cluster violates an invariant. */
export async function runConsole({ cluster, view, screen }) {
  view.onReport((report) => narrate(report, screen));
  await cluster.open();
  for (const line of cluster.introduction) screen.line(line);
  for (const id of cluster.members) cluster.start(id);

  const commands = new Commands({ cluster, view, screen });
  view.onReport((report) => commands.onReport(report));
  commands.help();
  const input = createInterface({
    input: process.stdin,
    ...(screen.isTerminal && { output: process.stdout, prompt: '> ' }),
  });
  if (screen.isTerminal) {
    screen.aroundPrinting({
      before: () => process.stdout.write('\r\x1b[2K'),
      after: () => input.prompt(true),
    });
  }
  const left = new Promise((resolve) => input.once('close', resolve));
  input.on('line', async (line) => {
    if (line.trim() === 'q') input.close();
    else await commands.execute(line.trim()).catch((error) => view.fail(error));
    if (screen.isTerminal) input.prompt(true);
  });
  try {
    await Promise.race([left, view.untilFailed()]);
    screen.line('Ended; everything that was started is stopped.');
  } finally {
    screen.aroundPrinting({ before: () => undefined, after: () => undefined });
    input.close();
    // An open pipe would keep this process alive.
    process.stdin.destroy();
  }
}

class Commands {
  #cluster;
  #view;
  #screen;
  #lastAct = { text: 'the start', atMs: nowMs() };

  constructor({ cluster, view, screen }) {
    this.#cluster = cluster;
    this.#view = view;
    this.#screen = screen;
  }

  help() {
    const { words } = this.#cluster;
    const example = '<id>';
    const network = `${words.breakNetwork}; again: ${words.repairNetwork}`;
    for (const [command, meaning] of [
      ['k [id]', words.cutOff(example)],
      ['r <id>', words.bringBack(example)],
      ['s [id]', words.pause(example)],
      ['c <id>', words.resume(example)],
      ['t [id]', `${words.retire(example)}: it hands over if it leads, and ends`],
      ['h [id]', 'the leader hands over, to <id> if one is given, and stays'],
      ['n', network],
      ['l', 'show the state of all members'],
      ['? or q', 'show this list, or quit'],
    ]) {
      this.#screen.line(`  ${command.padEnd(8)}${meaning}`);
    }
    this.#screen.line(`Members: ${this.#cluster.members.join(', ')}. Without an id: the leader.`);
  }

  /** Reports the time from the last command to the new leader. */
  onReport({ kind, id, atMs, change }) {
    if (kind !== 'change' || change.to !== 'LEADER') return;
    const tookMs = (atMs - this.#lastAct.atMs).toFixed(0);
    this.#screen.event(atMs, `=> ${id} leads term ${change.term}, ${tookMs} ms after "${this.#lastAct.text}"`);
  }

  async execute(line) {
    const [command = '', target] = line.split(/\s+/);
    const leader = this.#view.agreedLeader?.id;
    switch (command) {
      case '':
      case 'l':
        this.#screen.line(this.#view.describe());
        return;
      case 'k':
        this.#to(target ?? leader, ['up', 'stopped', 'ending'], 'cutOff');
        return;
      case 'r':
        this.#to(target, ['down', 'cut off'], 'bringBack');
        return;
      case 's':
        this.#to(target ?? leader, ['up'], 'pause');
        return;
      case 'c':
        this.#to(target, ['stopped'], 'resume');
        return;
      case 't':
        this.#to(target ?? leader, ['up'], 'retire');
        return;
      case 'h':
        this.#handOver(leader, target);
        return;
      case 'n':
        await this.#switchNetwork();
        return;
      default:
        this.#screen.line(command === '?' ? '' : `There is no command ${JSON.stringify(command)}.`);
        this.help();
    }
  }

  #to(id, standings, action) {
    if (!this.#cluster.members.includes(id)) {
      this.#screen.line(id === undefined ? 'Nobody leads now: name a member.' : `There is no member ${id}.`);
      return;
    }
    const { standing } = this.#view.member(id);
    if (!standings.includes(standing)) {
      this.#screen.line(`${id} is ${standing}: that does not apply.`);
      return;
    }
    this.#act(this.#cluster.words[action](id));
    this.#cluster[action](id);
  }

  #handOver(leader, to) {
    if (leader === undefined) {
      this.#screen.line('Nobody leads now.');
      return;
    }
    this.#act(`${leader} is told to hand over${to === undefined ? '' : ` to ${to}`}`);
    this.#cluster.transfer(leader, to);
  }

  async #switchNetwork() {
    const { words } = this.#cluster;
    if (this.#cluster.networkIsUp) {
      this.#act(words.breakNetwork);
      await this.#cluster.breakNetwork();
    } else {
      this.#act(words.repairNetwork);
      await this.#cluster.repairNetwork();
    }
  }

  #act(text) {
    this.#lastAct = { text, atMs: nowMs() };
    this.#screen.event(this.#lastAct.atMs, this.#screen.style('red', `*  ${text}`));
  }
}
