import type { Greeting } from '../page-protocol.js';

export interface StreamListener<Shown> {
  greet(greeting: Greeting): void;
  show(snapshot: Shown): void;
  /** The connection is lost. `isRetried` tells whether the browser will open another one. */
  lose(isRetried: boolean): void;
}

/** Receives snapshots until the page is closed. */
export function connect<Shown>(listener: StreamListener<Shown>): void {
  const source = new EventSource('/events');
  // The data is not checked: it comes from the server that also served this script, so it has exactly these types.
  source.addEventListener('greeting', ({ data }) => listener.greet(JSON.parse(data)));
  source.addEventListener('snapshot', ({ data }) => listener.show(JSON.parse(data)));
  source.addEventListener('error', () => listener.lose(source.readyState !== EventSource.CLOSED));
}
