// The invariants, in the words of the model and of a replay.

export function overlap(leaders: readonly string[]): string {
  return `leases never overlap (rule P5): ${leaders.join(' and ')} lead`;
}

export function bound(voter: string, member: string): string {
  return `no voter is bound by mistake (rule P6): ${voter} stands by ${member}, which does not know it`;
}

export function fallingToken(member: string, token: number, before: number): string {
  return `tokens rise (rule P1): ${member} leads with ${token} after ${before}`;
}
