import type { JSX } from 'preact';

/** Text in backticks, or a page of the manual. */
const marked = /(`[^`]+`|\bdocs\/[a-z]+\/[a-z-]+\.md(?:#[a-z-]+)?)/;
const code = /(`[^`]+`)/;
/** A path or a key, such as `permissions.2.match` or `maxBytes`, keeps its spelling. */
const beginsWithName = /^[a-z]+(?:[./]\w|[A-Z])/;

interface SentenceProps {
  readonly text: string;
  /** Whether the first clause is bold. */
  readonly hasLead?: boolean;
  /** Whether backticks and pages of the manual are markup. Only for a text of which no client has chosen a part. */
  readonly hasMarkup?: boolean;
  /** Whether backticks alone are markup: see `hasOwnBackticks`. */
  readonly hasCode?: boolean;
}

/**
 * Whether the node has written all backticks in a reason, so that no client can make its own text look like a command.
 * `data`: the names and values that the reason is about.
 */
export function hasOwnBackticks(text: string, data: unknown): boolean {
  const mayQuoteClient = /client-id|selector|that match|JMSXGroupID/.test(text);
  return !mayQuoteClient && !JSON.stringify(data).includes('`');
}

function Lead({ text }: { readonly text: string }): JSX.Element {
  const [lead = text] = /^.*?[.:;](?= )/.exec(text) ?? [];
  return (
    <>
      <b>{lead}</b>
      {text.slice(lead.length)}
    </>
  );
}

/** Shows a message of the node as a sentence. */
export function Sentence({ text, hasLead = false, hasMarkup = false, hasCode = false }: SentenceProps): JSX.Element {
  const sentence = beginsWithName.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1);
  const whole = /[.!?]$/.test(sentence) ? sentence : `${sentence}.`;
  const parts = hasMarkup || hasCode ? whole.split(hasMarkup ? marked : code) : [whole];
  return (
    <>
      {parts.map((part, i) => {
        if (i === 0 && hasLead) return <Lead key={i} text={part} />;
        if (i % 2 === 0) return <span key={i}>{part}</span>;
        if (part.startsWith('`')) return <code key={i}>{part.slice(1, -1)}</code>;
        return (
          <a key={i} href={part}>
            {part}
          </a>
        );
      })}
    </>
  );
}
