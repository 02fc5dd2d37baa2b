/** The size of a quorum of `voters` voters: the least number for which any two groups overlap (diss. 3.4, 3.6.3). */
export function quorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
