import { DateProbe } from '../../../../src/map/date-probe.ts';

/** A replica that has restarted or was cut off never learns the age of the last command. */
export class NeverProbes<Value> extends DateProbe<Value> {
  override update(): void {}
}
