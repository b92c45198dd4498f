import { splitComposite } from '@lockstep/core';
import type { Access, AccessControl, Admission, ConnectCredentials, ConnectionOrigin, Denial } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';
import type { SimRandom } from '@lockstep/testkit';

const DESTINATIONS = ['/queue/a', '/topic/t', '/queue/b.c', '/queue/bare'];

/** The access of one client. Its login is answered at once, later or never, and its permissions can change while it is connected. */
export class FuzzAccess implements AccessControl {
  readonly #random: SimRandom;
  readonly #clock: Clock;
  readonly #denied = new Set<string>();
  #generation = 0;
  #revoked: string | null = null;
  #answered = false;

  constructor(random: SimRandom, clock: Clock) {
    this.#random = random;
    this.#clock = clock;
  }

  admit(_claim: ConnectCredentials, _from: ConnectionOrigin, answer: (admission: Admission) => void): () => void {
    const random = this.#random;
    const admission = this.#admission();
    const answerOnce = (): void => {
      if (this.#answered) throw new Error('a login is answered twice');
      this.#answered = true;
      answer(admission);
    };
    if (random.chance(0.5)) {
      answerOnce();
      return () => {};
    }
    const timer = this.#clock.setTimer(random.pick([0, 0, 100, 20_000]), answerOnce);
    return () => timer.cancel();
  }

  /** Changes the permissions. The caller notifies the connection. */
  change(): void {
    this.#generation++;
    const destination = this.#random.pick(DESTINATIONS);
    if (!this.#denied.delete(destination)) this.#denied.add(destination);
    if (this.#random.chance(0.1)) this.#revoked = 'the fuzzer revoked the login';
  }

  denies(destination: string): boolean {
    return this.#denied.has(destination);
  }

  #admission(): Admission {
    const fraction = this.#random.fraction();
    if (fraction < 0.05) return { outcome: 'refused', message: 'the fuzzer refuses the login', hint: 'try again' };
    if (fraction < 0.1) return { outcome: 'overloaded', message: 'the fuzzer is busy' };
    return { outcome: 'admitted', access: this.#access() };
  }

  #access(): Access {
    const generation = (): number => this.#generation;
    const revoked = (): string | null => this.#revoked;
    return {
      user: 'fuzz',
      owner: 'fuzz',
      mayLink: false,
      maySendAs: (name) => name === 'fuzz',
      get generation() {
        return generation();
      },
      get revoked() {
        return revoked();
      },
      denies: (_action, destination): Denial | null => {
        const denied = splitComposite(destination ?? '').find((part) => this.#denied.has(part));
        return denied === undefined ? null : { permission: 'read', destination: denied };
      },
    };
  }
}
