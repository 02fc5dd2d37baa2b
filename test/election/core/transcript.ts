import type { Message } from '../../../src/base/messages.ts';
import type { StateChangeEffect } from '../../../src/election/core/effects.ts';

/**
 * Records a cluster's protocol events as readable text. A message that a node repeats unchanged is recorded once until
 * the node's state changes. Heartbeats and their responses are recorded once per term.
 */
export class Transcript {
  readonly #nowMs: () => number;
  #lines: string[] = [];
  readonly #beats = new Set<string>();
  readonly #said = new Map<string, Set<string>>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Returns the lines recorded since the last call. */
  take(): string {
    const text = this.#lines.join('\n');
    this.#lines = [];
    return text;
  }

  /** Records an action of the test, or a node's report. */
  tell(fact: string): void {
    this.#said.clear();
    this.#write(`-- ${fact}`);
  }

  changed(id: string, { from, to, term, reason }: StateChangeEffect): void {
    this.#said.delete(id);
    this.#write(`${id}: ${from} -> ${to}, term ${term} (${reason})`);
  }

  /** @param reached the receivers that the message can reach. */
  said(from: string, receivers: readonly string[], reached: readonly string[], message: Message): void {
    const lost = receivers.filter((id) => !reached.includes(id));
    const cut = lost.length === 0 ? '' : ` [cut: ${lost.join(' ')}]`;
    const line = `${from} -> ${receivers.join(' ')}: ${inWords(message)}${cut}`;
    const recorded =
      message.kind === 'heartbeat' || message.kind === 'heartbeatResponse' ? this.#beats : this.#saidBy(from);
    if (recorded.has(line)) return;
    recorded.add(line);
    this.#write(line);
  }

  #saidBy(id: string): Set<string> {
    const sent = this.#said.get(id) ?? new Set();
    this.#said.set(id, sent);
    return sent;
  }

  #write(line: string): void {
    this.#lines.push(`${String(Math.round(this.#nowMs())).padStart(6)}  ${line}`);
  }
}

function inWords(message: Message): string {
  switch (message.kind) {
    case 'voteRequest':
      return `vote for me, term ${message.term}${message.transferTerm > 0 ? ' (in the name of the leader)' : ''}${message.standBy ? ', and stand by me' : ''}`;
    case 'preVoteRequest':
      return `would you vote for me, term ${message.term}?`;
    case 'voteResponse': {
      const answer = message.granted ? 'yes' : 'no';
      const hint = message.retryAfterMs > 0 ? ', ask later' : '';
      return `${message.preVote ? 'I would' : 'vote'}: ${answer}, term ${message.term}${hint}`;
    }
    case 'presence':
      return `I am ${message.voter} too`;
    case 'heartbeat':
      return `I lead term ${message.term}`;
    case 'heartbeatResponse':
      return `heard, term ${message.term}`;
    case 'timeoutNow':
      return `campaign now, term ${message.term} is over`;
  }
}
