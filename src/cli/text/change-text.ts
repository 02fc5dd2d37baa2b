import type { ClusterChange } from '../../client/changes.js';
import type { ClusterStatus } from '../../client/cluster-status.js';
import type { Terminal } from '../output/terminal.js';

/** Describes a change in words. `now` is the status after it. */
export function changeText(change: ClusterChange, now: ClusterStatus, terminal: Pick<Terminal, 'paint'>): string {
  switch (change.kind) {
    case 'leader':
      if (change.to === undefined) return terminal.paint('red', 'nobody leads');
      return terminal.paint('green', `${change.to} leads term ${change.term}`);
    case 'state':
      return `${change.id}: ${change.from} -> ${change.to} in term ${change.term}`;
    case 'appeared':
      return `${change.id} answers`;
    case 'silent':
      return terminal.paint('red', `${change.id} does not answer`);
    case 'restarted':
      return `${change.id} was started anew`;
    case 'trouble':
      return terminal.paint('yellow', `! ${change.text}`);
    case 'troubleOver':
      return endingText(change.text, now);
  }
}

/** Says what holds after a warning has ended. */
function endingText(warning: string, { nodes }: ClusterStatus): string {
  const [, id, verb] = /^(\S+) does not (count|stand) /.exec(warning) ?? [];
  if (id === undefined) return `the warning "${warning.split(': ')[0]}" has ended`;
  const news = verb === 'count' ? `${id} counts now` : `${id} stands for election again`;
  // A warning also ends when its node dies. Good news would then invite the restart of the next node.
  return nodes.some((node) => node.id === id) ? news : `it is unknown whether ${news}`;
}
