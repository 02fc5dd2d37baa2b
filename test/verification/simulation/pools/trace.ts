import type { PoolMessage } from '../../../../src/pool/core/messages.ts';
import type { VoterDurableState } from '../../../../src/pool/core/voter/journal.ts';
import type { ControlMessage } from '../../../../src/pool/wire/codec.ts';
import { describeCommonEvent } from '../../../../src/testing/engine/report.ts';
import type { PoolWorldEvent } from '../../../../src/testing/pools/events.ts';

export function describePoolEvent(event: PoolWorldEvent): string {
  switch (event.kind) {
    case 'elected':
      return `${event.by} leads ${event.election} with token ${event.term}`;
    case 'deposed':
      return `${event.by} leads ${event.election} no more (${event.reason})`;
    case 'diskLost':
      return `${event.by} has an empty disk`;
    case 'changeBegun':
      return `${event.change.kind} ${event.change.voter} begins`;
    case 'changeOver':
      return `${event.change.kind} ${event.change.voter} is over: ${event.voters} voters`;
    case 'durable':
      return `${event.by} disk: ${describeVotes(event.state)}`;
    case 'sent':
    case 'delivered':
    case 'lost':
      return `${event.from} -> ${event.to} ${describeMessage(event.message)} ${event.kind}`;
    default:
      return describeCommonEvent(event);
  }
}

function describeVotes(state: VoterDurableState): string {
  if (!state.hasBegun) return state.list === undefined ? 'new' : 'a list of voters';
  const votes = [...state.pools()].flatMap((pool) => {
    return [...state.electionsOf(pool)].map((election) => {
      const vote = state.vote(pool, election);
      return `${election} term ${vote?.term} for ${vote?.session}`;
    });
  });
  return votes.join(', ') || 'no vote';
}

function describeMessage(message: PoolMessage | ControlMessage): string {
  switch (message.kind) {
    case 'frame': {
      const claims = message.claims.map(
        ({ election, kind, term }) => `${kind} ${election}${term > 0 ? ` ${term}` : ''}`,
      );
      return ['frame', message.number, ...claims].join(' ');
    }
    case 'answer': {
      const { frame, epoch, stances } = message;
      return [
        `answer to ${frame} in epoch ${epoch}`,
        ...stances.map(({ election, kind }) => `${kind} ${election}`),
      ].join(' ');
    }
    case 'invitation':
      return `invitation to ${message.elections.map(({ election }) => election).join(' ')}`;
    case 'introduction':
      return `introduction${message.hasBegun ? ', has begun' : ''}`;
    case 'listRequest': {
      const { round, next } = message;
      return `asks for round ${round.number}${next === undefined ? '' : ` and list ${next.number}`}`;
    }
    case 'listReply':
      return `gave round ${message.round.number}, knows list ${message.list.number}`;
    case 'question':
    case 'report':
    case 'stepDown':
      return message.kind;
    default:
      return message satisfies never;
  }
}
