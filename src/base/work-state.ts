/** The states of the work under `lead()`. Of several calls of `lead()`, the state that stands first here is shown. */
export const WORK_STATES = [
  /** It threw. The node leaves leadership to healthy ones until `lead()` is called again. */
  'failed',
  /** Its `signal` has aborted, and it has not returned. Until it has, the node leaves leadership to healthy ones. */
  'stopping',
  /** It runs and says that it gets nothing done; see `Leadership.setFailing`. */
  'failing',
  'running',
  /** It has returned by itself, and so is done for this term. The node leads on. */
  'done',
  /** It will run when this node leads. */
  'waiting',
  /** No `lead()` is pending, so a leader does only what its listeners do. */
  'none',
] as const;

export type WorkState = (typeof WORK_STATES)[number];
