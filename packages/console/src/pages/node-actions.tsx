import type { MembersAnswer, NodeRole } from '@lockstep/admin/types';

import { ask } from '../api/ask.ts';
import { openDialog } from '../parts/dialog.tsx';
import { Field, fieldText } from '../parts/field.tsx';

export function confirmTransfer(to: string | null): void {
  const who = to === null ? 'the most up-to-date node' : `node ${to}`;
  openDialog({
    title: to === null ? 'Transfer mastership' : `Make ${to} master`,
    text: `Mastership moves to ${who}. Clients keep their connections. Messages wait for about as long as an election takes.`,
    action: 'Transfer',
    carryOut: async () => {
      await ask('POST', 'api/v1/transfer', { to });
      return to === null ? 'Mastership was transferred.' : `Node ${to} is master.`;
    },
  });
}

export function confirmPromote(id: string): void {
  openDialog({
    title: `Promote ${id}`,
    text: `Node ${id} votes as soon as it has caught up. From then on it counts towards the majority.`,
    action: 'Promote',
    carryOut: async () => {
      await ask('POST', `api/v1/members/${encodeURIComponent(id)}/promote`, {});
      return `Node ${id} will vote when it has caught up.`;
    },
  });
}

export function confirmRemoveNode(id: string, role: NodeRole): void {
  const master = role === 'master' ? ' It is the master, and transfers mastership first.' : '';
  openDialog({
    title: `Remove ${id}`,
    text: `Node ${id} leaves the broker: it stores no more messages, and its clients must connect to other nodes.${master}`,
    action: 'Remove',
    isDangerous: true,
    carryOut: async () => {
      await ask('DELETE', `api/v1/members/${encodeURIComponent(id)}`);
      return `Node ${id} is leaving. Stop it when the list no longer shows it.`;
    },
  });
}

export function openAddNode(): void {
  openDialog({
    title: 'Add a node',
    text: 'The node first copies all data, and votes when it has caught up. Start it with this broker’s members in its configuration. With the id of a stopped member, this changes that member’s address.',
    action: 'Add',
    fields: (
      <>
        <Field label="Node id">
          <input name="id" required autocomplete="off" />
        </Field>
        <Field label="Peer address" hint="HOST:PORT at which the other nodes can connect.">
          <input name="address" required autocomplete="off" placeholder="10.0.0.4:61619" />
        </Field>
        <label class="check">
          <input type="checkbox" name="witness" /> Witness: votes, but stores no messages
        </label>
        <label class="check">
          <input type="checkbox" name="standby" /> Standby: receives the log at a second site, and serves no clients
        </label>
      </>
    ),
    carryOut: async (fields) => {
      const id = fieldText(fields, 'id');
      const witness = fields.get('witness') !== null;
      const standby = fields.get('standby') !== null;
      const address = fieldText(fields, 'address');
      const { members } = (await ask<MembersAnswer>('GET', 'api/v1/members')).value;
      await ask('POST', 'api/v1/members', { id, address, witness, standby });
      return members.some((member) => member.id === id)
        ? `Node ${id} keeps its role, and has the address ${address}. Start it there.`
        : `Node ${id} is a member and is catching up.`;
    },
  });
}
