/** Parses the value of a header. */
export interface HeaderType<Value> {
  /** The allowed values, as text for errors and the reference. */
  readonly allowed: string;
  /** Returns undefined for an invalid value. */
  readonly parse: (text: string) => Value | undefined;
}

/**
 * The latest time and the longest duration, milliseconds. ActiveMQ clients send the largest number of their language
 * for "never".
 */
export const timeMaxMs = 999_999_999_999_999;

/** The largest signed 32-bit integer, which JMS and AMQP use for counts and priorities. */
export const intMax: number = 2 ** 31 - 1;

const booleans = new Map([
  ['true', true],
  ['false', false],
]);

/** Accepts any letter case: clients write `true` (Java), `True` (Python, .NET) and `TRUE`. */
export const booleanType: HeaderType<boolean> = {
  allowed: 'true or false',
  parse: (text) => booleans.get(text.trim().toLowerCase()),
};

/** A whole number. With `isClamped`, values outside the range are replaced by the nearest allowed one. */
export function integerType(min: number, max: number, isClamped: boolean = false): HeaderType<number> {
  return {
    allowed:
      max < intMax ? `a whole number from ${min} to ${max}` : `a whole number${min < 0 ? '' : `, ${min} or more`}`,
    parse: (text) => {
      if (!/^ *[+-]?\d{1,15} *$/.test(text)) return undefined;
      const value = Number(text);
      const nearest = Math.min(max, Math.max(min, value));
      return isClamped || nearest === value ? nearest : undefined;
    },
  };
}

export const millisecondsType: HeaderType<number> = {
  allowed: 'a whole number of milliseconds',
  parse: (text) => (/^ *\d+ *$/.test(text) ? Math.min(Number(text), timeMaxMs) : undefined),
};

/** The time limit of a pull. */
export const pullWaitType: HeaderType<number | 'none'> = {
  allowed: 'a whole number of milliseconds, forever or none',
  parse: (text) => {
    const word = text.trim().toLowerCase();
    return word === 'none' ? word : word === 'forever' ? Infinity : millisecondsType.parse(text);
  },
};

/** A number of at least 1, with up to nine decimals. */
export const factorType: HeaderType<number> = {
  allowed: 'a number of 1 or more',
  parse: (text) => {
    const value = /^ *\d{1,4}(\.\d{1,9})? *$/.test(text) ? Number(text) : 0;
    return value >= 1 ? value : undefined;
  },
};

export function textType(bytesMax: number = Infinity): HeaderType<string> {
  return {
    allowed: bytesMax === Infinity ? 'text' : `text of up to ${bytesMax} bytes`,
    parse: (value) => (Buffer.byteLength(value) <= bytesMax ? value : undefined),
  };
}

/** One of the given words, in any letter case. */
export function choiceType<Word extends string>(words: readonly Word[]): HeaderType<Word> {
  const last = words.length - 1;
  return {
    allowed: `${words.slice(0, last).join(', ')} or ${words[last]}`,
    parse: (value) => {
      const wanted = value.trim().toLowerCase();
      return words.find((word) => word.toLowerCase() === wanted);
    },
  };
}
