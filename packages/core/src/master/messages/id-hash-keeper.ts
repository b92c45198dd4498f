import { commandType, commandVersion } from '../../model/commands/format.ts';
import { repetitionWindowMs, writeIdHashing } from '../../model/commands/id-hashing.ts';
import type { IdHashing } from '../../model/commands/id-hashing.ts';
import { hashedIdBytes } from '../../state/limits/costs.ts';
import type { MasterPorts } from '../master-ports.ts';
import type { Timekeeping } from '../time/timekeeping.ts';

/** The interval of the entries that forget hashes. They also wake the producers that wait for room (`IdPace`). */
const sweepMs = 1000;

/** Tells the replicas whether to keep the hashes of displaced duplicate ids, and when to forget them (ADR 0070). */
export class IdHashKeeper {
  readonly #ports: MasterPorts;
  readonly #timekeeping: Pick<Timekeeping, 'isAdjusting' | 'idleFromMs'>;
  /** The log has this master's `IdHashing`, or it is proposed. */
  #isHashingLogged = false;
  /** Position of the last proposed command that forgets hashes. */
  #through = 0;
  #isTimerSet = false;

  constructor(ports: MasterPorts, timekeeping: Pick<Timekeeping, 'isAdjusting' | 'idleFromMs'>) {
    this.#ports = ports;
    this.#timekeeping = timekeeping;
  }

  /** `ReplicatedState.onRareChange` reports the first hash. */
  get hasWork(): boolean {
    return !this.#isHashingLogged || this.#needsTimer;
  }

  flush(): void {
    if (!this.#isHashingLogged) this.#isHashingLogged = this.#logHashing();
    if (!this.#needsTimer) return;
    this.#isTimerSet = true;
    this.#ports.timers.afterAligned(sweepMs, () => {
      this.#isTimerSet = false;
      this.#sweep();
      this.flush();
    });
  }

  get #needsTimer(): boolean {
    return !this.#isTimerSet && this.#ports.state.duplicateIds.displaced.byHost.size > 0;
  }

  /** False: it must be tried again. */
  #logHashing(): boolean {
    const { state, options, proposer } = this.#ports;
    const logged = state.duplicateIds.displaced.hashing;
    if (logged === null && options.hashedIdBytesMax === 0) return true;
    const wanted = this.#chooseHashing(logged);
    if (wanted?.earlierByMs === logged?.earlierByMs && wanted?.countMax === logged?.countMax) return true;
    const position = proposer.proposeOne((out) => {
      out.byte(commandVersion);
      out.byte(commandType.idHashing);
      writeIdHashing(out, wanted);
    });
    return position !== null;
  }

  #chooseHashing(logged: IdHashing | null): IdHashing | null {
    const { hashedIdBytesMax, duplicateAgeMs, run } = this.#ports.options;
    if (hashedIdBytesMax === 0) return null;
    return {
      // The readers of streams see the first half of `run`, and no client sees the second.
      secret: logged?.secret ?? run,
      earlierByMs: Math.max(0, duplicateAgeMs - repetitionWindowMs),
      countMax: Math.floor(hashedIdBytesMax / hashedIdBytes),
    };
  }

  #sweep(): void {
    const { state, options, proposer, now } = this.#ports;
    if (state.applied < this.#through || this.#timekeeping.isAdjusting) return;
    const { displaced, limits } = state.duplicateIds;
    const atMs = now();
    const usualMs = Math.min(options.duplicateAgeMs, repetitionWindowMs);
    // The time of an outage does not count. The logged age limit includes it for much longer than the hashes need.
    const followsOutage = atMs - this.#timekeeping.idleFromMs < usualMs;
    const position = proposer.proposeOne((out) => {
      out.byte(commandVersion);
      out.byte(commandType.forgetHashedIds);
      out.number(atMs);
      out.number(followsOutage ? Math.max(usualMs, displaced.keptMsFor(limits.ageMs)) : usualMs);
    });
    this.#through = position ?? 0;
  }
}
