import { type Fault, relay } from './gateway.ts';

/** Breaks the connection to a gateway after the node has applied the next write. */
export function loseNextResponse(link: { fault: Fault }): void {
  link.fault = async (response, forward) => {
    const answer = await forward();
    if (answer.statusCode !== 200) return relay(response, async () => answer);
    link.fault = relay;
    response.destroy();
  };
}
