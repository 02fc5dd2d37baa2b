import { ExpiryClock, ExpiryTimer } from '../../../../src/map/expiry.ts';

/** A key is removed only when a command names it. */
export class NeverRemovesKeys extends ExpiryTimer {
  override update(): void {}
}

/** After a leader whose clock was ahead, nothing expires until the other clocks have caught up. */
export class CountsNoTicks extends ExpiryClock {
  override tick(): void {}
}

/** A restart of all replicas loses all the time for which the map was quiet. */
export class StaysQuiet extends ExpiryTimer {
  protected override quietMs(): number {
    return Infinity;
  }
}

/** A clock that is set forward brings the deadlines closer. */
export class SkipsNoTime extends ExpiryClock {
  override skip(): void {}
}
