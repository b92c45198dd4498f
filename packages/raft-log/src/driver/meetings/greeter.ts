import type { Address, NodeId, Timer } from '@lockstep/kernel';

import type { DriverContext } from '../context.ts';
import { parsePeerAddress } from '../peers/peer-address.ts';

/**
 * How often the members that a takeover has left behind are greeted. If one of them has lost its disk, it founds a new
 * cluster unless a greeting arrives within `foundingWaitMs` of its start.
 */
const leftBehindEveryMs = 400;
const awaitedEveryMs = 2000;

interface GreeterParts {
  readonly site: { readonly isReplaced: boolean };
  readonly restoredMembers: { readonly awaited: readonly NodeId[] };
}

/**
 * After a takeover or a restore, this node's former members are not peers, so the transport does not dial them. They
 * may not dial this node either: a firewall may block that direction, or they may have become a broker of their own.
 * This class therefore dials them. In this way, the nodes that a takeover has left behind learn of the takeover, and a
 * restored node finds out whether a node that it awaits serves as a second broker.
 */
export class Greeter {
  readonly #context: DriverContext;
  readonly #parts: GreeterParts;
  #timer: Timer | null = null;

  constructor(context: DriverContext, parts: GreeterParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Call it when the transport is open. */
  start(): void {
    const { storage, clock, transport, options, isGated } = this.#context;
    if (this.#parts.site.isReplaced) return;
    const { leftBehind } = storage.identity ?? {};
    const { awaited } = this.#parts.restoredMembers;
    if (leftBehind !== undefined && clock.wallMs() <= leftBehind.untilMs) {
      for (const address of this.#withoutMembers(leftBehind.addresses)) void transport!.greet(address);
      this.#timer = clock.setTimer(leftBehindEveryMs, () => this.start());
    } else if (awaited.length > 0) {
      const asked = isGated ? [] : options.members.filter(({ id }) => awaited.includes(id));
      for (const { address } of asked) void transport!.inquire(address);
      this.#timer = clock.setTimer(awaitedEveryMs, () => this.start());
    }
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #withoutMembers(addresses: Readonly<Record<string, string>>): readonly Address[] {
    const { members } = this.#context.members;
    const others = Object.entries(addresses).filter(([id]) => !members.some((member) => member.id === id));
    return others.flatMap(([, text]) => parsePeerAddress(text) ?? []);
  }
}
