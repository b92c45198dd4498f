// The frame of a consumer's request has no fields for the scope of a declaration, or for the login that claims a
// client-id. Both are written as the selector, which masters of every version read. It filters nothing, because the
// queue of such a consumer has no messages. Only this file knows these selectors.

import { decodeDeclaration, encodeDeclaration, isClientDestination, noConsumerAttributes } from '@lockstep/core';
import type { ConsumerAttributes, ConsumerRequest, DeclarationTexts } from '@lockstep/core';

/** A request with the fields that its frame has. `destination` is the key of the declaration. */
export interface PackedRequest extends Omit<ConsumerRequest, 'declaration' | 'login'> {
  readonly declaration: DeclarationTexts | null;
}

/** The scope `any` has no selector. */
const scopeSelectors = { new: "scope = 'new'", none: "scope = 'none'" } as const;
const noLoginSelector = 'login IS NULL';
/** No header can contain this character, so no client logs in with it. */
const unknownLoginMark = '\u0000';

export function packRequest(request: ConsumerRequest): PackedRequest {
  const { declaration, attributes } = request;
  const selector = packedSelectorOf(request);
  return {
    ...request,
    declaration: declaration === null ? null : encodeDeclaration(declaration),
    attributes: selector === null ? attributes : { ...(attributes ?? noConsumerAttributes), selector },
  };
}

/** Never fails. A selector that names no scope stays a selector, and the scope is then `any`. */
export function unpackRequest(packed: PackedRequest): ConsumerRequest {
  const { destination, attributes } = packed;
  const selector = attributes?.selector ?? '';
  const declaration = packed.declaration === null ? null : decodeDeclaration(destination, packed.declaration);
  if (declaration?.kind === 'expiry' || declaration?.kind === 'stream') {
    const scope = (['new', 'none'] as const).find((one) => scopeSelectors[one] === selector) ?? 'any';
    const unpacked = scope === 'any' ? attributes : withoutSelector(attributes);
    return { ...packed, declaration: { ...declaration, scope }, attributes: unpacked };
  }
  if (selector === '' || !isClientDestination(destination)) return { ...packed, declaration };
  return { ...packed, declaration, login: unpackLogin(selector), attributes: withoutSelector(attributes) };
}

/** Null: the request has nothing that takes the place of its selector. */
function packedSelectorOf({ declaration, login }: ConsumerRequest): string | null {
  if (login !== undefined) return packLogin(login);
  if (declaration === null || !('scope' in declaration) || declaration.scope === 'any') return null;
  return scopeSelectors[declaration.scope];
}

function packLogin(login: string | null): string {
  if (login === null) return noLoginSelector;
  return `login = '${encodeURIComponent(login).replaceAll("'", '%27')}'`;
}

/** A selector that `packLogin` does not write stands for a login of its own, which equals no user's. */
function unpackLogin(selector: string): string | null {
  if (selector === noLoginSelector) return null;
  try {
    const login = decodeURIComponent(selector.slice("login = '".length, -1));
    return packLogin(login) === selector ? login : unknownLoginMark + selector;
  } catch {
    return unknownLoginMark + selector;
  }
}

/** Null: the other attributes are the default ones. */
function withoutSelector(attributes: ConsumerAttributes | null): ConsumerAttributes | null {
  const others = { ...(attributes ?? noConsumerAttributes), selector: '' };
  const names = Object.keys(others) as (keyof ConsumerAttributes)[];
  return names.every((name) => others[name] === noConsumerAttributes[name]) ? null : others;
}
