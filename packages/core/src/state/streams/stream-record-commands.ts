import { assert, decodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';

import { recordChange } from '../../model/commands/streams.ts';
import { beginAccounts } from '../queues/queue-admin-commands.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import { beginStreams } from './stream-changes.ts';

/** Applies a `streamRecords` command, whose type has been read. */
export function applyRecordChange(state: ReplicatedState, position: number, input: ByteReader): void {
  const { streams } = state.messages;
  const text = (): string => decodeText(input.prefixed());
  const noteHoles = (): void => {
    if (input.at < input.end) streams.advance(position, null);
    while (input.at < input.end) streams.noteHole(text(), position);
  };
  const change = input.byte();
  beginStreams(state);
  switch (change) {
    case recordChange.begin:
      if (!state.accounts.isEnabled) beginAccounts(state);
      streams.offsets.origin ||= text();
      return;
    case recordChange.retention: {
      const [host, rules] = [text(), text()];
      if (rules === '') streams.retention.delete(host);
      else streams.retention.set(host, rules);
      return noteHoles();
    }
    case recordChange.holes:
      return noteHoles();
    case recordChange.jump:
      streams.advance(position, null);
      return streams.offsets.jump(text(), position, input.number());
    case recordChange.loss:
      // In earlier versions, the new hole replaces a hole at `streams.end`. During a rolling upgrade, members of those
      // versions apply this command too. All members must get the same holes, so this call keeps their rule.
      return streams.lose(position, streams.end);
    case recordChange.join:
      return streams.offsets.joinHistoriesAfter(input.number());
    default:
      assert(false, `the command at ${position} has the unknown change ${change} of the records of streams`);
  }
}
