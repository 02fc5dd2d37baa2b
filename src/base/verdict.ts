// What the health verdicts of clusters (client/cluster-verdict.ts) and pools (pool/client/pool-verdict.ts) share. The exit
// code of `graft status`, the colour of the dashboard and the messages of both derive from one such value.

/** The worst first. */
const SEVERITIES = [
  /** Some work has no leader. */
  'outage',
  /** All work has a leader, but something needs an operator. */
  'degraded',
  /** Worth seeing, but no fault: a single voter, or shards that are moving. */
  'notice',
  'healthy',
] as const;

export type Severity = (typeof SEVERITIES)[number];

/** One problem, reported at its cause. */
export interface Finding<Code extends string = string> {
  readonly code: Code;
  readonly severity: Exclude<Severity, 'healthy'>;
  /** The nodes, elections or schedule at fault. Empty if it concerns the whole cluster or pool. */
  readonly subject: string;
  /** It has no ages or durations, since `graft watch` and screen readers report every change of it. */
  readonly text: string;
}

export interface HealthVerdict<Code extends string = string> {
  /** That of the worst finding. */
  readonly severity: Severity;
  /** The worst first. */
  readonly findings: readonly Finding<Code>[];
}

export function verdictFrom<Code extends string>(all: readonly Finding<Code>[]): HealthVerdict<Code> {
  const findings = SEVERITIES.flatMap((severity) => all.filter((finding) => finding.severity === severity));
  return { severity: findings[0]?.severity ?? 'healthy', findings };
}

export function degraded<Code extends string>(code: Code, subject: string, text: string): Finding<Code> {
  return { code, severity: 'degraded', subject, text };
}

export function outage<Code extends string>(code: Code, subject: string, text: string): Finding<Code> {
  return { code, severity: 'outage', subject, text };
}

/** The messages for an operator. There is at least one exactly if the exit code is not 0. */
export function verdictMessages({ findings }: HealthVerdict): readonly string[] {
  return [...new Set(findings.filter(({ severity }) => severity !== 'notice').map(({ text }) => text))];
}

/** Returns "host f does not answer" or "hosts e, f do not answer". */
export function noAnswerText(noun: string, ids: readonly string[]): string {
  return ids.length === 1 ? `${noun} ${ids.join()} does not answer` : `${noun}s ${ids.join(', ')} do not answer`;
}
