import type { JSX } from 'preact';

import type { XaBranchView } from '@lockstep/admin/types';

import { ask } from '../api/ask.ts';
import { useResource } from '../api/polled-resource.ts';
import { countText, listText, timeText } from '../format.ts';
import { openDialog } from '../parts/dialog.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { isFound, Search } from '../parts/search.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';

const stateTexts: Readonly<Record<XaBranchView['state'], string>> = {
  prepared: 'prepared',
  revived: 'revived: may have been committed',
  committed: 'committed by an operator',
  'rolled-back': 'rolled back by an operator',
};

const warning = 'If the transaction manager has decided otherwise, the broker and the database will disagree.';

function amountsText(amounts: XaBranchView['sent'], preposition: string): string {
  const texts = amounts.map(
    ({ destination, messages }) => `${countText(messages, 'message')} ${preposition} ${destination}`,
  );
  return texts.length === 0 ? 'no messages' : listText(texts);
}

function commit({ id, received, sent }: XaBranchView): void {
  openDialog({
    title: `Commit the XA branch ${id}`,
    text: `This removes ${amountsText(received, 'from')}, and sends ${amountsText(sent, 'to')}. ${warning}`,
    action: 'Commit it',
    isDangerous: true,
    carryOut: async () => {
      await ask('POST', `api/v1/xa/${id}/commit`);
      return `The XA branch ${id} is committed.`;
    },
  });
}

function rollBack({ id, received, sent }: XaBranchView): void {
  openDialog({
    title: `Roll the XA branch ${id} back`,
    text: `This delivers ${amountsText(received, 'from')} again, and discards ${amountsText(sent, 'for')}. ${warning}`,
    action: 'Roll it back',
    isDangerous: true,
    carryOut: async () => {
      await ask('POST', `api/v1/xa/${id}/rollback`);
      return `The XA branch ${id} is rolled back.`;
    },
  });
}

function forget({ id }: XaBranchView): void {
  openDialog({
    title: `Forget the XA branch ${id}`,
    text: 'Its transaction manager will then not learn that an operator has decided it.',
    action: 'Forget it',
    isDangerous: true,
    carryOut: async () => {
      await ask('DELETE', `api/v1/xa/${id}`);
      return `The XA branch ${id} is forgotten.`;
    },
  });
}

function Actions({ branch }: { readonly branch: XaBranchView }): JSX.Element {
  const isDecided = branch.state === 'committed' || branch.state === 'rolled-back';
  const actions = isDecided ? { 'Forget…': forget } : { 'Commit…': commit, 'Roll back…': rollBack };
  return (
    <div class="actions">
      {Object.entries(actions).map(([label, act]) => (
        <button key={label} type="button" aria-label={`${label} ${branch.id}`} onClick={() => act(branch)}>
          {label}
        </button>
      ))}
    </div>
  );
}

const columns: readonly Column<XaBranchView>[] = [
  {
    key: 'id',
    title: 'Id and xid',
    isWide: true,
    value: ({ id }) => Number(id),
    cell: ({ id, xid }) => (
      <ul>
        <li>
          <b>{id}</b>
        </li>
        <li>
          <code>{xid}</code>
        </li>
      </ul>
    ),
  },
  {
    key: 'messages',
    title: 'Messages',
    isWide: true,
    cell: ({ received, sent }) => (
      <ul>
        <li>Received {amountsText(received, 'from')}</li>
        <li>Sends {amountsText(sent, 'to')}</li>
      </ul>
    ),
  },
  { key: 'state', title: 'State', value: ({ state }) => stateTexts[state] },
  {
    key: 'prepared',
    title: 'Prepared (your time)',
    isMinor: true,
    value: ({ preparedMs }) => preparedMs,
    cell: ({ preparedMs, user }) => (
      <ul>
        <li>{timeText(preparedMs)}</li>
        {user !== null && <li>by {user}</li>}
      </ul>
    ),
  },
  { key: 'actions', title: 'Actions', isNumber: true, cell: (branch) => <Actions branch={branch} /> },
];

/** Shows the XA branches that are not finished. */
export function BranchesPage(): JSX.Element {
  const resource = useResource<readonly XaBranchView[]>('api/v1/xa', 5000);
  const { value } = resource;
  return (
    <>
      <div class="head">
        <h1>XA branches</h1>
        <Search label="Search XA branches" />
        {value !== null && <span class="quiet">{countText(value.length, 'branch', 'branches')}</span>}
      </div>
      <Loaded resource={resource} what="the XA branches">
        {(branches) => (
          <div class="lines">
            <Table
              label="XA branches"
              columns={columns}
              items={branches.filter(({ id, xid, user }) => isFound(id, xid, user ?? ''))}
              idOf={({ id }) => id}
              sort={{ key: 'id', isDescending: false }}
              none={branches.length > 0 ? 'No branch matches.' : 'All XA branches are finished.'}
            />
          </div>
        )}
      </Loaded>
    </>
  );
}
