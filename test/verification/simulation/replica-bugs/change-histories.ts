import { ChangeHistory, type CursorOptions } from '../../../../src/map/change-history.ts';

/** A watcher whose version is too old goes on with the oldest change that is left. */
export class SkipsLostChanges<Value> extends ChangeHistory<Value> {
  override cursor(options: CursorOptions): ReturnType<ChangeHistory<Value>['cursor']> {
    return super.cursor({ ...options, after: Math.max(options.after, this.oldest) });
  }
}
