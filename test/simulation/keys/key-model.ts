/** What the manual promises for the keys of one queue, when one connection sends these requests in their order. */

export interface KeyedSend {
  readonly do: 'keep' | 'replace' | 'remove';
  readonly key: string;
  /** Its body and its `duplicate-id`. */
  readonly id: string;
}

export interface Acknowledgement {
  readonly do: 'ack';
  /** The body of the message. */
  readonly id: string;
}

export type KeyRequest =
  | KeyedSend
  | Acknowledgement
  | { readonly do: 'ask'; readonly key: string }
  | { readonly do: 'commit'; readonly parts: readonly (KeyedSend | Acknowledgement)[] };

export class KeyModel {
  /** The body of each key's current message, in the order of the queue. */
  readonly #bodies: Map<string, string>;
  /** The first result of each duplicate id that the broker knows. */
  readonly #results: Map<string, string>;

  constructor(original?: KeyModel) {
    this.#bodies = new Map(original && original.#bodies);
    this.#results = new Map(original && original.#results);
  }

  get bodies(): readonly string[] {
    return [...this.#bodies.values()];
  }

  /** Returns the result in the RECEIPT; empty: it has none. `outdated` counts as `absent`. */
  apply(request: KeyRequest): string {
    switch (request.do) {
      case 'ask':
        return this.#bodies.has(request.key) ? 'present' : 'absent';
      case 'ack':
        for (const [key, body] of this.#bodies) if (body === request.id) this.#bodies.delete(key);
        return '';
      case 'commit':
        for (const part of request.parts) if (part.do === 'ack') this.apply(part);
        for (const part of request.parts) if (part.do !== 'ack') this.apply(part);
        return '';
      case 'keep':
      case 'replace':
      case 'remove':
        return this.#results.get(request.id) ?? this.#send(request);
    }
  }

  #send({ do: action, key, id }: KeyedSend): string {
    if (action === 'keep' && this.#bodies.has(key)) return 'kept';
    let result = this.#bodies.delete(key) ? 'removed' : 'absent';
    if (action !== 'remove') {
      this.#bodies.set(key, id);
      result = 'stored';
    }
    this.#results.set(id, result);
    return result;
  }
}
