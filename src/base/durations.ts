/** Returns the milliseconds of a duration such as 250ms, 1.5s, 1h30m or 7d, or undefined for any other text. */
export function parseDuration(text: string): number | undefined {
  const amounts = text === '' ? null : DURATION.exec(text);
  if (amounts === null) return undefined;
  const ms = UNIT_MS.reduce((sum: number, unitMs, at) => sum + Number(amounts[at + 1] ?? 0) * unitMs, 0);
  // An amount such as 1.2.3 gives NaN, which fails the comparison too.
  return ms <= Number.MAX_SAFE_INTEGER ? ms : undefined;
}

const DURATION = /^(?:([\d.]+)d)?(?:([\d.]+)h)?(?:([\d.]+)m)?(?:([\d.]+)s)?(?:([\d.]+)ms)?$/;
const UNIT_MS = [86_400_000, 3_600_000, 60_000, 1_000, 1] as const;
