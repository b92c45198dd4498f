import type { JSX } from 'preact';

import { ApiError } from '../api/ask.ts';

const fieldName = 'acceptsGrowth';

/** Whether the broker has refused a request because its preview is out of date. */
export function isOutdated(error: unknown): boolean {
  return error instanceof ApiError && (error.answer as { readonly why?: string } | null)?.why === 'outdated';
}

/** Whether the user has ticked the box of `GrowingLoss`, so that the request names no limit. */
export function acceptsGrowth(fields: FormData): boolean {
  return fields.has(fieldName);
}

/** Says that the dialog asks again, and offers a way to end the questions while producers never stop. */
export function GrowingLoss(): JSX.Element {
  return (
    <div class="conflict" onInput={(event) => event.stopPropagation()}>
      <p>
        <b>Nothing was done</b>, because it would have removed messages that you had not seen. Check the new figure, and
        confirm again.
      </p>
      <label class="check">
        <input name={fieldName} type="checkbox" /> Also destroy what arrives meanwhile
      </label>
    </div>
  );
}
