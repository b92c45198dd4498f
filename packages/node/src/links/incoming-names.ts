import { idInHost, isHostedId } from '@lockstep/core';
import { faultTexts, incomingLinkName } from '@lockstep/federation';
import type { LinkHello } from '@lockstep/federation';

import { otherHost } from './host-transport.ts';

export interface IncomingNamesPorts {
  /** Whether the log has numbered messages for the link, even if none waits now. */
  readonly hasSeries: (link: string) => boolean;
  /** The virtual host of the messages that wait for an answer over the link; null: none wait. */
  readonly hostOfBound: (link: string) => string | null;
}

/**
 * Names the links that other brokers open. Any broker can state any id, so links of different virtual hosts may ask for
 * the same name. If a link of another host already uses the name, the new link's host is appended to the name.
 *
 * For example, Lyon's link `hub` is called `lyon/hub`. If another broker with the id `lyon` then opens `hub` in the
 * host `shop`, that link is called `lyon/hub@shop`.
 *
 * A message is *bound* to a link while it waits for the other broker's answer. Invariant: a link keeps its name while
 * messages are bound to it, and a link of another host never gets those messages.
 */
export class IncomingNames {
  readonly #ports: IncomingNamesPorts;
  readonly #isConnected: (link: string) => boolean;
  /**
   * The broker that last opened each link. Its `incarnation`, a number that changes when a broker loses its data, tells
   * it from another broker that states the same id.
   */
  readonly #owners = new Map<string, { readonly host: string; readonly incarnation: number }>();

  constructor(ports: IncomingNamesPorts, isConnected: (link: string) => boolean) {
    this.#ports = ports;
    this.#isConnected = isConnected;
  }

  hostOf(link: string): string | undefined {
    return this.#owners.get(link)?.host;
  }

  release(link: string): void {
    this.#owners.delete(link);
  }

  /**
   * Returns the name of the link that the *hello*, the first message of a connection, opens in that host, or the reason
   * to refuse it.
   */
  claim(hello: LinkHello, host: string): { readonly name: string } | { readonly refusal: string } {
    const { incarnation } = hello;
    const name = this.#choose(hello, host);
    const owner = this.#owners.get(name);
    const isSameBroker = owner?.incarnation === incarnation && owner.host === host;
    // Another broker with a copied configuration must not take the messages of the one that is connected.
    if (this.#isConnected(name) && !isSameBroker) return { refusal: faultTexts.twin };
    const boundHost = this.#ports.hostOfBound(name);
    if (boundHost !== null && boundHost !== host) return { refusal: otherHost };
    this.#owners.set(name, { host, incarnation });
    return { name };
  }

  /** Chooses between the `plain` name, such as `lyon/hub`, and the `hosted` one, such as `lyon/hub@shop`. */
  #choose(hello: LinkHello, host: string): string {
    const { hasSeries, hostOfBound } = this.#ports;
    const plain = incomingLinkName(hello);
    const hosted = idInHost(plain, host);
    // A plain name that contains `@` could collide with the hosted name of another link.
    if (isHostedId(plain)) return hosted;
    // A link that has had the hosted name keeps it.
    if (this.#owners.has(hosted) || hasSeries(hosted)) return hosted;
    // The plain name belongs to the host whose messages are bound to it.
    const boundHost = hostOfBound(plain);
    if (boundHost !== null) return boundHost === host ? plain : hosted;
    const owner = this.#owners.get(plain);
    if (owner === undefined || owner.host === host) return plain;
    // The name was last used in another host. The link keeps it only if the same broker has moved its link from there.
    const hasMoved = owner.incarnation === hello.incarnation && !this.#isConnected(plain);
    return hasMoved ? plain : hosted;
  }
}
