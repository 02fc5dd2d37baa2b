import { JETSTREAM_ERROR } from './jetstream-api.js';

/** The sizes that are tried, in order, on an account that requires one. */
const SIZE = 16 * 2 ** 20;
const SMALL_SIZE = 2 ** 20;
/** The number of refusals of three replicas before two are tried. A cluster that is starting lacks peers for a moment. */
const REFUSALS_OF_THREE = 6;

/** Chooses the replicas and the size of a new bucket from the refusals of the servers. Every choice is safe. */
export class BucketCreation {
  replicas = 3;
  maxBytes: number | undefined;
  #refusals = 0;

  /**
   * Takes in the code with which the servers have refused the current choice.
   * @returns true if there is another choice to try.
   */
  adapt(code: number): boolean {
    const { replicas, maxBytes } = this;
    switch (code) {
      case JETSTREAM_ERROR.notClustered:
      case JETSTREAM_ERROR.noTier:
        this.replicas = 1;
        break;
      case JETSTREAM_ERROR.maxBytesRequired:
        this.maxBytes ??= SIZE;
        break;
      case JETSTREAM_ERROR.maxBytesTooLarge:
      case JETSTREAM_ERROR.insufficientStorage:
        if (maxBytes !== undefined) this.maxBytes = SMALL_SIZE;
        break;
      case JETSTREAM_ERROR.noSuitablePeers:
      case JETSTREAM_ERROR.insufficientResources:
        this.#refusals += 1;
        if (this.#refusals >= REFUSALS_OF_THREE) this.replicas = Math.min(replicas, 2);
        break;
    }
    return replicas !== this.replicas || maxBytes !== this.maxBytes;
  }
}
