import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import { ActionDialog, showDialog } from './dialog.tsx';
import { acceptsGrowth, GrowingLoss, isOutdated } from './growing-loss.tsx';

interface LossOptions<Loss> {
  readonly title: string;
  /** Label of the button. */
  readonly action: string;
  /** Asks the broker what the action would destroy now. */
  readonly measure: () => Promise<Loss>;
  readonly describe: (loss: Loss) => string;
  /** False: the action cannot be confirmed, and `describe` says why. Default: true. */
  readonly isPossible?: (loss: Loss) => boolean;
  /**
   * Performs the action and returns a text for the user. `seen` is the loss that the dialog shows. If `isLimit`, the
   * request must carry it as its limit.
   */
  readonly carryOut: (seen: Loss, isLimit: boolean) => Promise<string>;
}

/** Opens a dialog for an action that destroys messages. It asks again if the loss has grown beyond the one it shows. */
export function confirmLoss<Loss>(options: LossOptions<Loss>): void {
  showDialog(<LossDialog key={options.title} {...options} />);
}

function LossDialog<Loss>(options: LossOptions<Loss>): JSX.Element {
  const { title, action, measure, describe, isPossible = () => true, carryOut } = options;
  const [loss, setLoss] = useState<Loss | null>(null);
  const [hasGrown, setGrown] = useState(false);
  const show = async (): Promise<void> => {
    setLoss(null);
    setLoss(await measure());
  };
  const confirm = async (fields: FormData): Promise<string | null> => {
    try {
      return await carryOut(loss!, !acceptsGrowth(fields));
    } catch (error) {
      if (!isOutdated(error)) throw error;
      await show();
      setGrown(true);
      return null;
    }
  };
  return (
    <ActionDialog
      title={title}
      action={action}
      isDangerous
      preview={{ show, isShown: loss !== null && isPossible(loss), isAutomatic: true }}
      carryOut={confirm}
      fields={
        <div aria-live="polite">
          {loss !== null && <p>{describe(loss)}</p>}
          {hasGrown && <GrowingLoss />}
        </div>
      }
    />
  );
}
