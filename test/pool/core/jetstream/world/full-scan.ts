// Rule J10 (limits): a member whose quiet elections rest must act exactly like one that visits all of them in each pass.
import { Agenda } from '../../../../../src/pool/core/jetstream/agenda.ts';
import type { BucketElection } from '../../../../../src/pool/core/jetstream/bucket-election.ts';
import { BucketElections, type BucketElectionsDeps } from '../../../../../src/pool/core/jetstream/bucket-elections.ts';
import type {
  BucketMemberInput,
  BucketMemberOutcome,
} from '../../../../../src/pool/core/jetstream/bucket-member-io.ts';
import {
  type BucketMemberOptions,
  BucketMemberRules,
} from '../../../../../src/pool/core/jetstream/bucket-member-rules.ts';

/** Makes a member whose agenda is of the given class. */
export function withAgenda(Chosen: new () => Agenda<BucketElection>): typeof BucketMemberRules {
  class Elections extends BucketElections {
    protected override createAgenda(): Agenda<BucketElection> {
      return new Chosen();
    }
  }
  return class extends BucketMemberRules {
    protected override createElections(deps: BucketElectionsDeps): BucketElections {
      return new Elections(deps);
    }
  };
}

const WithFullScans = withAgenda(
  class extends Agenda<BucketElection> {
    readonly #all = new Set<BucketElection>();

    override add(one: BucketElection): number {
      this.#all.add(one);
      return super.add(one);
    }

    override remove(one: BucketElection): void {
      this.#all.delete(one);
      super.remove(one);
    }

    override due(): readonly BucketElection[] {
      return [...this.#all];
    }

    override awake(): SetIterator<BucketElection> {
      return this.#all.values();
    }
  },
);

/** Makes a member of the class `Rules`, and gives each of its inputs to one with full scans too. */
export function comparedWithFullScans(
  { settings, rng }: BucketMemberOptions,
  differs: (text: string) => void,
  Rules = BucketMemberRules,
): BucketMemberRules {
  const drawn: number[] = [];
  const draw = (): number => {
    const value = rng.next();
    drawn.push(value);
    return value;
  };
  class Compared extends Rules {
    readonly #scanning = new WithFullScans({ settings, rng: { next: () => drawn.shift() ?? 0 } });

    override handle(input: BucketMemberInput): BucketMemberOutcome {
      const outcome = super.handle(input);
      const expected = this.#scanning.handle(input);
      const isSame =
        outcome.nextDeadlineMs === expected.nextDeadlineMs &&
        this.isHandingOver === this.#scanning.isHandingOver &&
        JSON.stringify(outcome.effects) === JSON.stringify(expected.effects);
      if (!isSame)
        differs(`${settings.name} returns ${JSON.stringify(outcome)} instead of ${JSON.stringify(expected)}`);
      return outcome;
    }
  }
  return new Compared({ settings, rng: { next: draw } });
}
