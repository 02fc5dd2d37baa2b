import type { MapOptions } from '../../../../src/map/map-options.ts';
import { MapStore } from '../../../../src/map/map-store.ts';

// `MapStore.start` creates the real class, so these change the instance that it returns.

/** Each replica applies commands at the time of its own clock. */
export class ExpiresByItsOwnClock<Value> extends MapStore<Value> {
  static override async start<Value>(options: MapOptions): Promise<MapStore<Value>> {
    const store = await MapStore.start<Value>(options);
    const apply = store.machine.apply.bind(store.machine);
    store.machine.apply = (command, entry) => apply(command, { ...entry, timeMs: Math.floor(options.clock.wallMs()) });
    return store;
  }
}

/** A read hides a key that is due by the local clock, instead of having the log remove it. */
export class HidesByItsOwnClock<Value> extends MapStore<Value> {
  static override async start<Value>(options: MapOptions): Promise<MapStore<Value>> {
    const store = await MapStore.start<Value>(options);
    const get = store.get.bind(store);
    store.get = async (key, waiting) => {
      const entry = await get(key, waiting);
      return (entry?.expiresAtMs ?? Infinity) <= options.clock.wallMs() ? undefined : entry;
    };
    return store;
  }
}

/** Conditions that hold after a linearizable read are left out of the command. */
export class ChecksConditionsAtTheProposer<Value> extends MapStore<Value> {
  static override async start<Value>(options: MapOptions): Promise<MapStore<Value>> {
    const store = await MapStore.start<Value>(options);
    const write = store.write.bind(store);
    store.write = async (command, waiting) => {
      if (!('conditions' in command)) return await write(command, waiting);
      const view = await store.view(waiting);
      const conditions = command.conditions.filter(({ key, version }) => version !== (view.get(key)?.version ?? 0));
      return await write({ ...command, conditions }, waiting);
    };
    return store;
  }
}
