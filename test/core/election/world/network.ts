import type { Message } from '../../../../src/base/messages.js';
import type { NodeId } from '../../../../src/base/names.js';
import type { Links } from '../../../verification/simulation/cores/links.js';
import type { Machine } from './machine.js';

/** Delivers the messages of each machine to their receivers. */
export class Network {
  readonly #links: Links;
  #machines: readonly Machine[] = [];

  constructor(links: Links) {
    this.#links = links;
  }

  connect(machines: readonly Machine[]): void {
    this.#machines = machines;
  }

  cut(from: Machine, to: Machine): void {
    this.#links.cut(from.id, to.id);
  }

  healAll(): void {
    this.#links.healAll();
  }

  broadcast(from: Machine, message: Message): void {
    for (const machine of this.#machines) if (machine !== from) this.#carry(from, machine, message);
  }

  send(from: Machine, id: NodeId, message: Message): void {
    for (const machine of this.#machines) {
      if (machine.id === id && machine !== from) this.#carry(from, machine, message);
    }
  }

  #carry(from: Machine, to: Machine, message: Message): void {
    this.#links.carry(from.id, to.id, () => to.arrive(message));
  }
}
