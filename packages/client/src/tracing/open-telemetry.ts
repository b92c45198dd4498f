/**
 * The parts of `@opentelemetry/api` that the client uses. The application passes the module, so it is not a dependency.
 */
import { StompClientError } from '../connection/client-error.ts';

export type TraceContext = object;
export type Attributes = Readonly<Record<string, string | number | boolean | undefined>>;

/** Values of `SpanKind`. */
export const spanKinds = { client: 2, producer: 3, consumer: 4 } as const;
/** `SpanStatusCode.ERROR`. */
export const errorStatus = 2;

export interface Span {
  setAttributes(attributes: Attributes): void;
  setStatus(status: { readonly code: number; readonly message: string }): void;
  recordException(exception: Error): void;
  end(): void;
}

interface SpanOptions {
  readonly kind: number;
  readonly attributes: Attributes;
  readonly links: readonly { readonly context: object }[];
}

export interface Tracer {
  startSpan(name: string, options: SpanOptions, parent: TraceContext): Span;
}

export interface OpenTelemetry {
  readonly ROOT_CONTEXT: TraceContext;
  readonly context: {
    active(): TraceContext;
    with<Result>(context: TraceContext, run: () => Result): Result;
  };
  readonly propagation: {
    inject(context: TraceContext, headers: Record<string, string>): void;
    extract(context: TraceContext, headers: Record<string, string>): TraceContext;
  };
  readonly trace: {
    getTracer(name: string): Tracer;
    getSpanContext(context: TraceContext): object | undefined;
    setSpan(context: TraceContext, span: Span): TraceContext;
  };
}

/** @throws StompClientError `misuse` */
export function toOpenTelemetry(option: unknown): OpenTelemetry {
  const { trace, context, propagation, ROOT_CONTEXT } = Object(option) as Partial<OpenTelemetry>;
  if (typeof trace?.getTracer === 'function' && context && propagation && ROOT_CONTEXT) return option as OpenTelemetry;
  const advice = 'Pass the whole module, not one of its exports.';
  throw new StompClientError(
    'misuse',
    'connect: openTelemetry must be the module @opentelemetry/api',
    undefined,
    advice,
  );
}
