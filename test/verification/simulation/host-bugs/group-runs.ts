import { GroupRun, type RunContext, type RunListener } from '../../../../src/host/local/group-run.ts';

/** Without the wait of rule G3: a replica votes at once, whatever its predecessor on this host has granted. */
export class ForgetsEarlierGrants extends GroupRun {
  constructor(context: RunContext, listener: RunListener) {
    super(context, listener, Number.NEGATIVE_INFINITY);
  }
}
