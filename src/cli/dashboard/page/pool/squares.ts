/** The number of squares in a row of a stack. */
export const SQUARES_PER_ROW = 10;
/** The most squares in a stack. More of them would be too small to see. */
const MOST_SQUARES = 250;

/** Returns the number of shards for which one square stands: 1, 2, 5, 10, 20 and so on. */
export function shardsPerSquare(mostShards: number): number {
  for (let power = 1; ; power *= 10) {
    const fitting = [power, 2 * power, 5 * power].find((each) => mostShards <= each * MOST_SQUARES);
    if (fitting !== undefined) return fitting;
  }
}

/** Returns the SVG path of the squares from `from` to before `to`. They fill a stack from below, which stands on y = 0. */
export function squaresPath(from: number, to: number): string {
  let path = '';
  for (let index = from; index < to; index++) {
    path += `M${(index % SQUARES_PER_ROW) * 10 + 1} ${-Math.floor(index / SQUARES_PER_ROW) * 10 - 9}h8v8h-8z`;
  }
  return path;
}
