import type { GroupNumber } from './names.ts';

// What a host tells the others about itself in its beats (docs/internals/groups.md, rule G33, condition).

/** The faults that a host can find in itself. The numbers are sent to peers, which ignore one that they do not know. */
export const HOST_FAULT = Object.freeze({
  none: 0,
  untried: 1,
  copiesFailed: 2,
  diskExhausted: 3,
  diskFailed: 4,
} as const);

/** An amount of each resource that a copy needs, in bytes. Databases may be on another disk than the log. */
export interface Footprint {
  readonly heap: number;
  readonly log: number;
  readonly database: number;
}

export interface SizedGroup {
  readonly group: GroupNumber;
  readonly size: Footprint;
}

export interface HostVitals {
  /** One of {@link HOST_FAULT}. */
  readonly fault: number;
  /** How long its log currently takes for a write. 0 if it has been idle for a while. */
  readonly writeMs: number;
  /** What the host can take besides the copies that the catalogue had given it at `catalogueIndex`. */
  readonly room: Footprint;
  readonly catalogueIndex: number;
  /** Its largest copies, and an upper bound for each of the others, which is unknown until the host is ready. */
  readonly largest: readonly SizedGroup[];
  readonly others?: Footprint | undefined;
  /** Its copies that make no progress toward voting, in ascending order. A full list also stands for all higher numbers. */
  readonly stuck: readonly { readonly group: GroupNumber }[];
}

export const MAX_SIZED_GROUPS = 32;
export const MAX_STUCK_GROUPS = 256;
/** The room in a resource that cannot be measured. */
export const UNLIMITED_BYTES: number = Number.MAX_SAFE_INTEGER;
