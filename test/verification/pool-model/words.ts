import type { Answer, Frame, Invitation } from '../../../src/pool/core/messages.ts';
import type { PoolStoryStep } from './story.ts';

/** Describes a step. `tick` is the number of the tick that it may begin. */
export function stepInWords(step: PoolStoryStep, tick: number): string {
  switch (step.kind) {
    case 'tick':
      return `---- tick ${tick}`;
    case 'start':
      return `${step.at} starts`;
    case 'wake':
      return `${step.at} wakes up`;
    case 'written':
      return `${step.at} has written to its disk`;
    case 'stepDown':
      return `${step.at} steps down`;
    case 'crash':
      return `${step.at} crashes and restarts${step.kept > 0 ? `, with ${step.kept} unfinished records on its disk` : ''}`;
    case 'invited':
      return `${step.at} is invited by a quorum, after term ${step.term}`;
    case 'message':
      return `${step.at} hears ${messageInWords(step.message)}`;
  }
}

export function messageInWords(message: Frame | Answer | Invitation): string {
  switch (message.kind) {
    case 'frame': {
      const { member, session, number, epochs, claims } = message;
      const named = epochs.map(({ voter, epoch }) => `${voter} ${epoch}`).join(', ');
      const claimed = claims.map(({ kind, term }) => ` ${kind} ${term}`).join('');
      return `frame ${number} of ${member} (session ${session}, epochs ${named || 'none'})${claimed}`;
    }
    case 'answer': {
      const { voter, session, frame, epoch, stances } = message;
      const said = stances.map(({ kind, term }) => ` ${kind} ${term}`).join('');
      return `answer of ${voter} to frame ${frame} of session ${session} (epoch ${epoch})${said}`;
    }
    case 'invitation':
      return `invitation of ${message.voter} to session ${message.session}`;
  }
}
