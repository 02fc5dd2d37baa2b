import type { ConsumerProject } from '../consumer-project.js';

export interface Declarations {
  readonly exports: ReadonlyMap<string, unknown>;
}

export function declarationLoader(): (path: string) => Declarations;
export function readErrorCodes(project: ConsumerProject): string[];
export function typeReport(project: ConsumerProject): string;
export function writeReportedTypes(project: ConsumerProject, report: string): string;
