import { Buffer } from 'node:buffer';

import { loadOfflineState } from '@lockstep/cli/offline';
import { inspectCommand } from '@lockstep/core';
import type { Broker } from '@lockstep/core';
import type { DiskFile } from '@lockstep/kernel';
import { entryPayload, RecordFinder, surveyData } from '@lockstep/raft-log/offline';
import type { LogRows, ReadableDisk, Survey } from '@lockstep/raft-log/offline';
import type { SimDevice } from '@lockstep/testkit';

/** A record ends with the body of its message (`bodyOf`). */
const body = /([pt]\d-\d+)(?: x+)?$/;

/** The state of a broker at one entry of its log. */
export interface Holdings {
  readonly replica: Broker['replica'];
  /** The id of the message at each place that holds one: a queue, a link, or the wait for a link. */
  readonly places: ReadonlyMap<string, string>;
}

/** Reads the intact data of a stopped node. It takes no simulated time, so a run is the same without it. */
export class StoredMessages {
  readonly #disk: ReadableDisk;
  readonly survey: Survey;
  readonly #finder: RecordFinder;

  private constructor(disk: ReadableDisk, survey: Survey) {
    [this.#disk, this.survey, this.#finder] = [disk, survey, new RecordFinder(disk, survey)];
  }

  static async read(device: SimDevice): Promise<StoredMessages> {
    const disk: ReadableDisk = {
      list: async (directory) => device.list(directory),
      open: async (path) => fileOf(device.contentOf(path)),
    };
    return new StoredMessages(disk, await surveyData(disk, () => {}));
  }

  /** The id of the message in this entry; null: it has none. */
  async idAt(position: number): Promise<string | null> {
    const payload = await this.#payloadAt(position);
    return body.exec(Buffer.from(payload).toString('latin1'))?.[1] ?? null;
  }

  /** The positions of the log's entries about links, without those that store a received message. */
  async linkEntries(): Promise<readonly number[]> {
    const { firstIndex, lastIndex } = this.survey.log;
    const found: number[] = [];
    for (let position = firstIndex; position <= lastIndex; position++)
      if (inspectCommand(await this.#payloadAt(position))?.kind === 'link' && (await this.idAt(position)) === null)
        found.push(position);
    return found;
  }

  /** Replays the log up to this entry. */
  async holdingsAt(lastIndex: number = this.survey.log.lastIndex): Promise<Holdings> {
    const { log } = this.survey;
    const shortened = { firstIndex: log.firstIndex, lastIndex, row: (index) => log.row(index) } as LogRows;
    const { replica } = (await loadOfflineState(this.#disk, { ...this.survey, log: shortened }, () => {})).broker;
    const { bound } = replica.state.links;
    const forwards: (readonly [number, string])[] = [];
    for (const { name, list, isForward } of replica.state.queues.values())
      for (let from = 0; isForward && list.findFrom(from); from = list.position + 1)
        forwards.push([list.position, name]);
    const held = [
      ...Array.from(replica.messages(), ({ position, destination }) => [position, destination] as const),
      ...forwards,
      ...[...bound].flatMap(([link, { series }]) =>
        Array.from(series.items(), ({ position }) => [position, link] as const),
      ),
    ];
    const places = new Map<string, string>();
    for (const [position, place] of held) {
      const id = await this.idAt(position);
      if (id !== null) places.set(`${position} ${place}`, id);
    }
    return { replica, places };
  }

  /** The states before and after an entry, or its whole transaction; null: the snapshot already has its effects. */
  async around(position: number): Promise<readonly [before: Holdings, after: Holdings] | null> {
    const { firstIndex, lastIndex } = this.survey.log;
    if (position < firstIndex) return null;
    let end = position;
    while (end < lastIndex && inspectCommand(await this.#payloadAt(end))?.kind === 'part') end++;
    return [await this.holdingsAt(position - 1), await this.holdingsAt(end)];
  }

  async #payloadAt(position: number): Promise<Uint8Array> {
    const entry = await this.#finder.read(position);
    return entry === null ? new Uint8Array() : entryPayload(entry);
  }
}

/** The ids of the messages of `earlier` that have left a place or reached a further one in `later`. */
export function movedSince(earlier: Holdings, later: Holdings): ReadonlySet<string> {
  const old = new Set(earlier.places.values());
  const changed = [...earlier.places, ...later.places].filter(
    ([place]) => earlier.places.has(place) !== later.places.has(place),
  );
  return new Set(changed.map(([, id]) => id).filter((id) => old.has(id)));
}

/** The ids of the messages in records that `later` holds and `earlier` does not. */
export function addedSince(earlier: Holdings, later: Holdings): ReadonlySet<string> {
  const positionOf = (place: string): number => Number.parseInt(place, 10);
  const old = new Set(Array.from(earlier.places.keys(), positionOf));
  return new Set([...later.places].filter(([place]) => !old.has(positionOf(place))).map(([, id]) => id));
}

function fileOf(bytes: Uint8Array): DiskFile {
  const file: Pick<DiskFile, 'size' | 'read' | 'close'> = {
    size: async () => bytes.length,
    read: async (into, position) => {
      const part = bytes.subarray(position, position + into.length);
      into.set(part);
      return part.length;
    },
    close: async () => {},
  };
  return file as DiskFile;
}
