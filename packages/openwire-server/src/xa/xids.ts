// The broker knows an XA branch by a text: `FORMAT:GLOBAL-ID:QUALIFIER`, the last two in hexadecimal.
import type { AnyStructure, Structure } from '../codec/layouts.ts';

/** The limit of XA for each of the two ids. */
export const xidPartBytesMax = 64;

/** Null: the structure is not a valid id of a branch. */
export function toXidText(id: AnyStructure | null): string | null {
  if (id?.kind !== 'XaTransactionId') return null;
  const parts = [id.globalId, id.branchQualifier];
  if (parts.some((part) => (part?.length ?? 0) > xidPartBytesMax)) return null;
  return [id.formatId, ...parts.map((part) => part?.toString('hex') ?? '')].join(':');
}

export function toWireXid(text: string): Structure<'XaTransactionId'> {
  const [formatId = '', globalId = '', branchQualifier = ''] = text.split(':');
  return {
    kind: 'XaTransactionId',
    formatId: Number(formatId),
    globalId: Buffer.from(globalId, 'hex'),
    branchQualifier: Buffer.from(branchQualifier, 'hex'),
  };
}

/** The format of Atomikos's ids: `ATOM` in ASCII. */
const atomikosFormat = 0x41_54_4f_4d;
const narayanaFormat = 131_077;

export function isOfAtomikos(text: string): boolean {
  return text.startsWith(`${atomikosFormat}:`);
}

export function isOfNarayana(text: string): boolean {
  return text.startsWith(`${narayanaFormat}:`);
}
