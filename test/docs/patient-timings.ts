/** Under these, a leader keeps its lease and completes a handover even if a process stalls for a second. */
export const PATIENT_TIMINGS = { electionTimeoutMinMs: 1_500, electionTimeoutMaxMs: 2_000 };

/** The same, as flags of `graft run` and `graft kv`. */
export const PATIENT_FLAGS = [
  `--election-timeout-min=${PATIENT_TIMINGS.electionTimeoutMinMs}ms`,
  `--election-timeout-max=${PATIENT_TIMINGS.electionTimeoutMaxMs}ms`,
];
